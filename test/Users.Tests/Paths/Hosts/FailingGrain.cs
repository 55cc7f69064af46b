using GrainDb.Client;
using GrainDb.Server.Tests;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Paths.Tests.Hosts;

public enum Mistake
{
    Conflict,
    LargeRow,
    Duplicate,
    OtherType,
}

public interface IFailingGrain : IGrainWithStringKey
{
    Task<string> GetSiloAsync();

    /// <summary>Makes the mistake with keys that begin with its own, and lets the exception pass.</summary>
    Task FailAsync(Mistake mistake, bool overHttp);
}

public sealed class FailingGrain(GrainDbClient db, ILocalSiloDetails silo) : Grain, IFailingGrain
{
    /// <summary>It is not UTF-8, so only its bytes bring it to the caller.</summary>
    public static Key BinaryKey(string prefix) => new((byte[])[.. new Key(prefix).Bytes.Span, 0xFF]);

    public static async Task MakeAsync(Mistake mistake, GrainDbClient db, string prefix)
    {
        var (blobs, numbers) = (db.Keyspace("default"), db.Keyspace<int>("default"));
        switch (mistake)
        {
            case Mistake.Conflict:
                await db.TransactAsync(
                    async txn =>
                    {
                        await txn.GetAsync(numbers, prefix);
                        foreach (var key in (Key[])[$"{prefix}a", BinaryKey(prefix)])
                        {
                            await txn.PutAsync(numbers, key, 1);
                            await Outside.RunAsync(() => numbers.PutAsync(key, 2));
                        }
                    },
                    new() { RetryFor = TimeSpan.Zero }
                );
                break;
            case Mistake.LargeRow:
                await blobs.PutManyAsync([($"{prefix}a", "1"), ($"{prefix}b", "2"), ($"{prefix}c", new byte[2 << 20])]);
                break;
            case Mistake.Duplicate:
                var unique = numbers.WithUnique(prefix.TrimEnd('/'), prefix, [number => number]);
                await unique.PutAsync(BinaryKey(prefix), 1);
                await unique.PutManyAsync([($"{prefix}b", 1)]);
                break;
            default:
                var from = await numbers.PutAsync($"{prefix}a", 1);
                await blobs.PutAsync(BinaryKey(prefix), "no number");
                await numbers.PutAsync($"{prefix}b", 2);
                await numbers.WatchAsync(prefix, from).FirstAsync();
                break;
        }
    }

    public Task<string> GetSiloAsync() => Task.FromResult(silo.Name);

    public Task FailAsync(Mistake mistake, bool overHttp) =>
        MakeAsync(
            mistake,
            overHttp ? ServiceProvider.GetRequiredKeyedService<GrainDbClient>(UserSilo.OverHttp) : db,
            this.GetPrimaryKeyString()
        );
}
