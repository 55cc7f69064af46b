using System.Collections.Concurrent;
using GrainDb.Client;
using Orleans.Concurrency;

namespace GrainDb.Server.Tests;

public interface ISavingGrain : IGrainWithStringKey
{
    /// <param name="next">The grain that this one activates while it is deactivated; null for none.</param>
    Task TouchAsync(string? next);
}

public interface ISavingWorker : IGrainWithStringKey
{
    Task TouchAsync();
}

/// <summary>The grains whose writes were acknowledged, with the reason of their deactivation.</summary>
public sealed class SavedGrains(GrainDbClient db)
{
    public ConcurrentDictionary<string, DeactivationReasonCode> Keys { get; } = new();

    public async Task SaveAsync(string key, DeactivationReason reason, CancellationToken cancellationToken)
    {
        var numbers = db.Keyspace<int>("default");
        await db.TransactAsync(
            transaction => transaction.PutAsync(numbers, key, 1),
            cancellationToken: cancellationToken
        );
        await numbers.PutAsync(key, 2, cancellationToken: cancellationToken);
        Keys[key] = reason.ReasonCode;
    }
}

public sealed class SavingGrain(SavedGrains saved) : Grain, ISavingGrain
{
    private string? _next;

    public Task TouchAsync(string? next)
    {
        _next = next;
        return Task.CompletedTask;
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        await saved.SaveAsync(this.GetPrimaryKeyString(), reason, cancellationToken);
        if (_next is not null)
            await GrainFactory.GetGrain<ISavingGrain>(_next).TouchAsync(next: null);
    }
}

[StatelessWorker]
public sealed class SavingWorker(SavedGrains saved) : Grain, ISavingWorker
{
    public Task TouchAsync() => Task.CompletedTask;

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        saved.SaveAsync(this.GetPrimaryKeyString(), reason, cancellationToken);
}
