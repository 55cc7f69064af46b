using GrainDb.Server;

namespace GrainDb.Testing.Tests;

public interface ITally : IGrainWithStringKey
{
    /// <returns>The new sum.</returns>
    Task<int> AddAsync(int amount);
}

/// <summary>A user's grain, which also writes when it is deactivated.</summary>
public sealed class TallyGrain(LocalDatabase db) : Grain, ITally
{
    private readonly LocalKeyspace<int> _numbers = db.Keyspace<int>("default");

    public Task<int> AddAsync(int amount) =>
        db.TransactAsync(async txn =>
        {
            var sum = ((await txn.GetAsync(_numbers, this.GetPrimaryKeyString()))?.Value ?? 0) + amount;
            await txn.PutAsync(_numbers, this.GetPrimaryKeyString(), sum);
            return sum;
        });

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        _numbers.PutAsync($"{this.GetPrimaryKeyString()}/closed", 1, cancellationToken: cancellationToken);
}
