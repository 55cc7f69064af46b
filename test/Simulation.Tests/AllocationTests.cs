using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// Pins what three nodes allocate for a write over 32 partitions. A run has one thread, so its bytes can be counted.
/// They include the simulator's disks and checks, and leave out HTTP and Orleans.
/// </summary>
[OnlyInCi]
public sealed class AllocationTests
{
    private const int Clients = 64;
    private const int WritesOfClient = 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    [Theory]
    [InlineData(1, 13_000)]
    [InlineData(2, 55_000)]
    public void A_write_stays_within_its_bytes(int keysOfWrite, int mostBytes)
    {
        var world = new World(seed: 1, Trace.None);
        using var cluster = new SimulatedCluster(world, Profile.WithUsualTimes(3));
        var keys = new ControlKeys(cluster);
        cluster.Create(
            new()
            {
                Name = ControlKeys.Keyspace,
                ReplicationFactor = 3,
                Partitioning = KeyspacePartitioning.Hash,
                Partitions = 32,
            }
        );
        WriteAll(); // elects the leaders

        var before = GC.GetAllocatedBytesForCurrentThread();
        WriteAll();

        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before) / (Clients * WritesOfClient), 1, mostBytes);

        void WriteAll()
        {
            var failures = new List<Failure?>();
            for (var client = 0; client < Clients; client++)
                cluster.Begin(cluster.Any(cluster.Running), async node =>
                {
                    for (var done = 0; done < WritesOfClient; done++)
                        failures.Add(await (keysOfWrite == 1 ? PutAsync(node, keys) : TransferAsync(node, keys)));
                });
            Assert.True(cluster.Until(() => failures.Count == Clients * WritesOfClient, Timeout));
            Assert.Empty(failures.OfType<Failure>());
        }
    }

    private static async Task<Failure?> PutAsync(NodeProcess node, ControlKeys keys)
    {
        var put = ControlKeys.Put(keys.NewKey());
        return (await node.Requests.Keys.WriteAsync(ControlKeys.Keyspace, put, default, Timeout, default)).Failure;
    }

    private static async Task<Failure?> TransferAsync(NodeProcess node, ControlKeys keys)
    {
        var request = new TransactRequest { Writes = [Add(-1), Add(1)] };
        return (await node.Requests.SystemTransactions.TransactAsync(request, Timeout, default)).Failure;

        TransactWrite Add(long amount) => new(ControlKeys.Keyspace, ControlKeys.Put(keys.NewKey()), amount);
    }
}
