using GrainDb.Client;

namespace GrainDb.Server.Tests;

public interface ICounterGrain : IGrainWithStringKey
{
    /// <summary>Adds 1 in a transaction, while another write sets the counter to 10 during the first attempt.</summary>
    Task<(int Value, bool StayedInGrain, object? Tenant)> IncrementWithConflictAsync(string keyspace);
}

public sealed class CounterGrain(GrainDbClient db) : Grain, ICounterGrain
{
    public async Task<(int Value, bool StayedInGrain, object? Tenant)> IncrementWithConflictAsync(string keyspace)
    {
        var (counters, key) = (db.Keyspace<int>(keyspace), this.GetPrimaryKeyString());
        var (scheduler, stayed) = (TaskScheduler.Current, true);
        await db.TransactAsync(async transaction =>
        {
            var read = await transaction.GetAsync(counters, key);
            stayed &= TaskScheduler.Current == scheduler;
            await Outside.RunAsync(() => counters.TryAddAsync(key, 10));
            await transaction.PutAsync(counters, key, (read?.Value ?? 0) + 1);
        });
        return ((await counters.GetAsync(key))!.Value, stayed, RequestContext.Get("tenant"));
    }
}
