using GrainDb.Client;

namespace GrainDb.Testing.Tests;

public interface ITally : IGrainWithStringKey
{
    /// <returns>The new sum.</returns>
    Task<int> AddAsync(int amount);
}

/// <summary>A user's grain, which also writes when it is deactivated.</summary>
public sealed class TallyGrain(GrainDbClient db) : Grain, ITally
{
    private readonly Keyspace<int> _numbers = db.Keyspace<int>("default");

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
