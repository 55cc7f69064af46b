using System.Text;
using GrainDb.Engine.Leases;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Leases;

/// <summary>
/// Holds one lease after the other on real nodes, each with one key. It renews some too late, and ends or abandons
/// each. No lease may end early or live again, and a key lives exactly as long as its lease.
/// </summary>
internal sealed class LeaseClient(SimulatedCluster cluster, ClientProcess process)
{
    public static readonly KeyspaceDescriptor Keyspace = new() { Name = "locks", ReplicationFactor = 3 };

    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);
    private static readonly CancellationToken None = CancellationToken.None;

    private int _keys;

    /// <summary>Waits until the mended cluster has deleted all keys.</summary>
    public static void ExpectNoKeys(SimulatedCluster cluster) =>
        cluster.Insist("the end of all leased keys", async node =>
        {
            var all = new ScanQuery(default, null, default, 1, Reverse: false, KeysOnly: true, null);
            if (
                await node.Requests.Keys.ScanAsync(Keyspace.Name, all, default, Timeout, None)
                is not { Failure: null, Items: [], ResumeKey: null }
            )
            {
                await Task.Delay(Timeout, node.Time);
                throw new TimeoutException("a key is left");
            }
        });

    public void Start() =>
        process.Start(async () =>
        {
            for (; cluster.AreThingsBreaking; await process.PauseUpToAsync(0.3))
            {
                var (sent, key) = (cluster.World.Elapsed, Encoding.UTF8.GetBytes($"{process.Name}/{++_keys}"));
                if (
                    await CallAsync("grant", leases => leases.GrantAsync(TimeToLive, idempotency: null, Timeout, None))
                        is { Failure: null, Id: var id }
                    && await CallAsync("put with a lease", leases =>
                        leases.PutAsync(id, Keyspace.Name, ControlKeys.Put(key), idempotency: null, Timeout, None)
                    )
                        is { Failure: null }
                )
                    await HoldAsync(id, key, sent);
            }
        });

    /// <param name="id">The lease.</param>
    /// <param name="key">Its key.</param>
    /// <param name="renewed">When the last grant or renewal was sent that succeeded.</param>
    private async Task HoldAsync(string id, byte[] key, TimeSpan renewed)
    {
        var hasEnded = false;
        for (var rounds = process.Random.Next(6); rounds > 0 && cluster.AreThingsBreaking; rounds--)
        {
            await process.PauseUpToAsync(process.Any([0.5, 0.5, 3]));
            hasEnded |= await GetAsync(key) is { Failure: null, Found: false };
            var sent = cluster.World.Elapsed;
            var renewal = await CallAsync("renew", leases => leases.RenewAsync(id, Timeout, None));
            if (renewal is { Failure: null })
            {
                cluster.Expect(!hasEnded, $"lease {id} is renewed after its end, or has lost its key");
                renewed = sent;
            }

            hasEnded |= renewal is { Failure.Code: ErrorCode.LeaseEnded };
            cluster.Expect(
                !hasEnded || cluster.World.Elapsed - renewed >= TimeToLive * (1 - cluster.Profile.MaxDrift),
                $"lease {id} ends before its time"
            );
        }

        if (
            process.Random.Next(2) == 0
            && await CallAsync("end", async leases => new CallAnswer(
                await leases.EndAsync(id, Timeout, None),
                Thrown: null
            ))
                is { Result: null }
        )
            cluster.Expect(await GetAsync(key) is not { Found: true }, $"lease {id} has a key after its end");
    }

    private Task<ReadResult?> GetAsync(byte[] key) =>
        process.CallAsync(process.AnyNode(), "get a leased key", Timeout, node =>
            node.Requests.Keys.ReadAsync(Keyspace.Name, key, default, default, Timeout, None)
        );

    private Task<T?> CallAsync<T>(string what, Func<LeaseStore, Task<T>> call)
        where T : class =>
        process.CallAsync<T>(process.AnyNode(), what, Timeout, node => new(call(node.Requests.Leases)));
}
