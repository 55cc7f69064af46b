using System.Diagnostics;
using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Eventual;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Containment;

/// <summary>
/// One node stays away until the others refuse hints for it. Then all nodes restart in turn, beginning before it has
/// caught up. A client uses an eventual and a strong keyspace all the time, and none of its calls may fail.
/// </summary>
public sealed class LostHintsTests
{
    private const string Eventual = "sessions";
    private const string Strong = "orders";

    /// <summary>The hints get a quarter of it, which the writes to a quarter of the keys exceed.</summary>
    private static readonly int MemoryMegabytes = Math.Max(16, NumberedKeys.Count / 8000);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_rolling_restart_after_hints_have_overflowed_fails_no_call_and_loses_nothing()
    {
        await using var cluster = await FaultCluster.StartEmptyAsync(
            3,
            new LoopbackNetwork(),
            node =>
                node.Environment = new Dictionary<string, string>(StringComparer.Ordinal)
                {
                    ["GrainDb__MemoryMegabytes"] = $"{MemoryMegabytes}",
                },
            Token
        );
        await cluster.GrownAsync(Token);
        using var db = new GrainDbClient(string.Join(',', cluster.Nodes.Select(node => node.Url)));
        await db.CreateKeyspaceAsync(Eventual, KeyspaceKind.LastWriterWins, Token);
        await db.CreateKeyspaceAsync(Strong, KeyspaceKind.Strong, Token);
        var keys = new NumberedKeys(cluster, Eventual);
        var all = Enumerable.Range(0, NumberedKeys.Count).ToList();
        await keys.WriteAsync(all, _ => "first");
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var calling = CallAsync(db, end.Token);
        try
        {
            var (away, keepers) = (cluster.Nodes[2], cluster.Others(cluster.Nodes[2]));
            await away.MayStopAsync(Token);
            await away.StopAsync(Token);
            List<int> changed = [.. all.Where(number => LastValueOf(number) != "first")];
            await OverflowAsync(cluster, keepers, () => keys.WriteAsync(changed, LastValueOf));
            var hints = await cluster.CounterAsync(keepers[1], "graindb_eventual_hints_outstanding", Token);

            away.Start();
            await away.MayStopAsync(Token);
            foreach (var node in cluster.Nodes)
            {
                await node.MayStopAsync(Token);
                await node.StopAsync(Token);
                if (node == keepers[0])
                    await DeliveredAsync(cluster, keepers[1], hints);
                await keys.VerifyAsync(changed.Where((_, index) => index % 11 == 0), LastValueOf);
                node.Start();
                await node.MayStopAsync(Token);
                Report.Say($"{node.Name} has restarted");
            }
        }
        finally
        {
            await end.CancelAsync();
        }

        var rounds = await calling;
        Report.Say($"{3 * rounds} calls beside the restarts");
        Assert.True(rounds > 0, "the client made no call");

        // No read has repaired most of the keys, so only comparisons can have made the replicas equal.
        using var calls = new EventualCalls(ClientPatience.Unhurried, Token);
        var live = all.Count(number => LastValueOf(number) is not null);
        Assert.NotNull(await Partitions.AgreeAsync(calls, cluster, Eventual, live, Token));
        await Task.WhenAll(cluster.Nodes.Select(node => node.KillAsync(Token)));
        foreach (var node in cluster.Nodes)
            node.Start();
        await Task.WhenAll(cluster.Nodes.Select(node => node.MayStopAsync(Token)));
        await keys.VerifyAsync(all, LastValueOf);
    }

    /// <summary>While the node is away, an eighth of the keys is deleted, and another eighth is overwritten.</summary>
    private static string? LastValueOf(int number) =>
        (number % 8) switch
        {
            0 => null,
            1 => "second",
            _ => "first",
        };

    /// <summary>Writes until each node has refused hints. They must have stayed within their quota.</summary>
    private static async Task OverflowAsync(FaultCluster cluster, IReadOnlyList<ClusterNode> keepers, Func<Task> write)
    {
        var quota = Math.Min(128L << 20, ((long)MemoryMegabytes << 20) / 4);
        var waited = Stopwatch.StartNew();
        do
        {
            Assert.True(waited.Elapsed < Hanging.Limit, "a node refuses no hint");
            await write();
        } while ((await Task.WhenAll(keepers.Select(RefusedAsync))).Contains(0));

        foreach (var node in keepers)
        {
            var hints = await cluster.CounterAsync(node, "graindb_eventual_hints_outstanding", Token);
            Report.Say($"{node.Name} keeps {hints} hints, and has refused {await RefusedAsync(node)}");
            Assert.InRange(hints, 1, quota / 300); // a hint takes at least 300 bytes of memory
        }

        Task<double> RefusedAsync(ClusterNode node) =>
            cluster.CounterAsync(node, "graindb_eventual_hints_refused_total", Token);
    }

    /// <summary>Waits until so many hints of a node are delivered, or void because a comparison came first.</summary>
    private static async Task DeliveredAsync(FaultCluster cluster, ClusterNode node, double hints)
    {
        var waited = Stopwatch.StartNew();
        while (await CountAsync("delivered") + await CountAsync("void") < hints)
        {
            Assert.True(waited.Elapsed < Hanging.Limit, $"{node.Name} does not deliver its hints");
            await Task.Delay(200, Token); // between two questions to another process
        }

        Report.Say($"{node.Name} has delivered {await CountAsync("delivered")} of {hints} hints");

        Task<double> CountAsync(string kind) =>
            cluster.CounterAsync(node, $"graindb_eventual_hints_{kind}_total", Token);
    }

    /// <summary>Writes a key of each keyspace, and reads the eventual one back, until it is told to end.</summary>
    /// <returns>How often.</returns>
    private static async Task<int> CallAsync(GrainDbClient db, CancellationToken end)
    {
        var (eventual, strong) = (db.EventualKeyspace(Eventual), db.Keyspace(Strong));
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        var round = 0;
        for (; !end.IsCancellationRequested && await pace.WaitForNextTickAsync(Token); round++)
        {
            var key = $"beside/{round}";
            await eventual.PutAsync(key, key, context: null, cancellationToken: Token);
            await strong.PutAsync(key, key, cancellationToken: Token);
            Assert.Equal(key, Assert.Single((await eventual.GetAsync(key, Token)).Values).Text);
        }

        return round;
    }
}
