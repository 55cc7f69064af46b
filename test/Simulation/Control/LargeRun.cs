using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Control;

/// <summary>What a cluster of some size costs. The times are simulated, and no work of a processor takes any.</summary>
/// <param name="IdleMessages">Calls and answers between nodes in a second without requests.</param>
/// <param name="IdlePings">Those of them that are pings.</param>
/// <param name="CatalogBytes">The keys and values of the catalog.</param>
/// <param name="UntilServing">From a node's death until all ranges have a leader.</param>
/// <param name="UntilWhole">From when the node counts as lost until its replicas are replaced.</param>
/// <param name="CatalogWrites">Attempts to change the catalog meanwhile.</param>
/// <param name="CatalogBytesRead">What its leader has sent of its rows meanwhile.</param>
internal sealed record ClusterFigures(
    int IdleMessages,
    int IdlePings,
    long CatalogBytes,
    TimeSpan UntilServing,
    TimeSpan UntilWhole,
    int CatalogWrites,
    long CatalogBytesRead
);

/// <summary>Many ranges, all of them led, with the product's times. One node dies for good.</summary>
internal static class LargeRun
{
    private const int IdleSeconds = 2;

    private static readonly TimeSpan WholeWithin = TimeSpan.FromMinutes(5);

    /// <exception cref="InvalidOperationException">The run has broken a property.</exception>
    public static ClusterFigures One(int nodes, int ranges, Trace trace)
    {
        var world = new World(seed: 1, trace);
        using var cluster = new SimulatedCluster(
            world,
            Profile.WithUsualTimes(nodes) with
            {
                CatalogVoters = 3,
                CollectsCatalog = false,
                UnloadIdleAfter = TimeSpan.MaxValue,
                DeadNodeTimeout = TimeSpan.FromSeconds(1),
            }
        );
        var keys = Fill(cluster, ranges);

        var (messages, pings, writes, bytes) = (0, 0, 0, 0L);
        cluster.OnCatalogWrite = _ => writes++;
        cluster.Network.Arrived = message =>
        {
            messages += message.From == message.To ? 0 : 1;
            pings += (message.Request ?? message.Content) is NodeProcess.Ping ? 1 : 0;
            bytes += CatalogBytesOf(message);
        };
        cluster.Wait(TimeSpan.FromSeconds(IdleSeconds));
        var (idleMessages, idlePings) = (messages / IdleSeconds, pings / IdleSeconds);
        var catalogBytes = MeasureCatalog(cluster);

        bytes = 0;
        var dead = cluster.Names[^1];
        var hit = keys.Ranges.Where(range => range.On(dead) is not null).Select(range => range.Id).ToList();
        cluster.Kill(dead);
        var serving = TimeUntil(cluster, "serve", () => hit.TrueForAll(range => cluster.Serving(range) is not null));
        TimeUntil(cluster, "lose their node", () => cluster.Catalog.Lost.Contains(dead));
        var whole = TimeUntil(cluster, "become whole", () =>
            keys.Ranges.All(range => range.On(dead) is null && range.Replicas.Length == 3)
        );
        var figures = new ClusterFigures(idleMessages, idlePings, catalogBytes, serving, whole, writes, bytes);
        cluster.Expect(keys.FindMissing() is [], "an acknowledged write is gone");
        return cluster.HasFailed ? throw new InvalidOperationException(world.Failures[0]) : figures;
    }

    private static ControlKeys Fill(SimulatedCluster cluster, int ranges)
    {
        var keys = new ControlKeys(cluster);
        cluster.Create(
            new()
            {
                Name = ControlKeys.Keyspace,
                ReplicationFactor = 3,
                Partitioning = KeyspacePartitioning.Hash,
                Partitions = ranges,
            }
        );
        foreach (var range in keys.Ranges)
            cluster[range.Replicas[0].Node].GetRequest(range.Id);
        keys.Write(20);
        TimeUntil(cluster, "get leaders", () => keys.Ranges.All(range => cluster.Serving(range.Id) is not null));
        return keys;
    }

    private static TimeSpan TimeUntil(SimulatedCluster cluster, string what, Func<bool> condition)
    {
        var began = cluster.World.Elapsed;
        cluster.Expect(cluster.Until(condition, WholeWithin), $"the ranges do not {what}");
        return cluster.World.Elapsed - began;
    }

    private static long MeasureCatalog(SimulatedCluster cluster)
    {
        var bytes = 0L;
        cluster.Insist("a scan of the catalog", async node =>
        {
            var query = new ScanQuery(
                default,
                null,
                default,
                KeyLimits.MaxScanLimit,
                Reverse: false,
                KeysOnly: false,
                null
            );
            do
            {
                var page = await node.Requests.Keys.ScanAsync(
                    SystemKeyspaces.Meta,
                    query,
                    default,
                    WholeWithin,
                    CancellationToken.None
                );
                cluster.Expect(page.Failure is null, $"the catalog cannot be scanned: {page.Failure?.Detail}");
                bytes += page.Items.Sum(row => row.Key.Length + row.Value.Length);
                query = query with { AsOf = page.ReadTimestamp, ResumeKey = page.ResumeKey };
            } while (query.ResumeKey is not null);
        });
        return bytes;
    }

    private static long CatalogBytesOf(Message message) =>
        (message.Request as RangeMessage)?.Range != RangeId.Meta
            ? 0
            : (message.Content as CallAnswer)?.Result switch
            {
                ScanResult page => page.Items.Sum(row => row.Key.Length + row.Value.Length),
                RangeChangesResult page => page.Changes.Sum(row => row.Key.Length + row.Value.Length),
                _ => 0,
            };
}
