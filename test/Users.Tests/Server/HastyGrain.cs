using GrainDb.Client;

namespace GrainDb.Server.Tests;

public interface IHastyGrain : IGrainWithStringKey
{
    /// <summary>Increments keys below its own in a transaction whose delegate awaits nothing.</summary>
    /// <returns>Whether all its code ran in the grain.</returns>
    Task<bool> IncrementAsync(int keys);
}

public sealed class HastyGrain(GrainDbClient db) : Grain, IHastyGrain
{
    public async Task<bool> IncrementAsync(int keys)
    {
        var (numbers, scheduler, isInGrain) = (db.Keyspace<int>("default"), TaskScheduler.Current, true);
        await db.TransactAsync(txn =>
        {
            for (var i = 0; i < keys; i++)
                _ = IncrementOneAsync(txn, $"{this.GetPrimaryKeyString()}/{i}");
            return Task.CompletedTask;
        });
        return isInGrain;

        async Task IncrementOneAsync(Transaction txn, string key)
        {
            var found = await txn.GetAsync(numbers, key);
            isInGrain &= TaskScheduler.Current == scheduler;
            await txn.PutAsync(numbers, key, (found?.Value ?? 0) + 1);
        }
    }
}
