using System.Diagnostics;
using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Eventual;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Containment;

/// <summary>
/// A node starts on an empty disk three times: with a tenth of the eventual keys, with all of them, and with as many
/// strong keys. The times run from its readiness until it has everything.
/// </summary>
public sealed class WipedNodeTests
{
    private const string Eventual = "sessions";
    private const string Strong = "orders";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Each_eventual_key_is_copied_once_and_about_as_fast_as_a_strong_one()
    {
        await using var cluster = await FaultCluster.StartEmptyAsync(3, new LoopbackNetwork(), null, Token);
        await cluster.GrownAsync(Token);
        using var db = new GrainDbClient($"{cluster.Nodes[0].Url};Timeout=60");
        await db.CreateKeyspaceAsync(Eventual, KeyspaceKind.LastWriterWins, Token);
        var (count, keys) = (NumberedKeys.Count, new NumberedKeys(cluster, Eventual));

        await keys.WriteAsync(Enumerable.Range(0, count / 10), ValueOf);
        var tenth = await FillEventualAsync(cluster, count / 10);
        await keys.WriteAsync(Enumerable.Range(count / 10, count - (count / 10)), ValueOf);
        var whole = await FillEventualAsync(cluster, count);
        Assert.InRange(whole.WrittenBytes, tenth.WrittenBytes, 12 * tenth.WrittenBytes);
        Assert.InRange(whole.MemoryBytes, tenth.MemoryBytes, 12 * tenth.MemoryBytes);
        await cluster.Nodes[0].KillAsync(Token); // so that each read needs the node that was wiped
        await keys.VerifyAsync(Enumerable.Range(0, count / 100).Select(number => 100 * number), ValueOf);
        cluster.Nodes[0].Start();
        await cluster.Nodes[0].MayStopAsync(Token);
        await db.DeleteKeyspaceAsync(Eventual, Token);

        var strong = await FillStrongAsync(cluster, db, count);
        Promised.Within(3 * strong.Took, whole.Took, $"copying {count} eventual keys");
    }

    /// <summary>A hundred characters that differ from key to key, and compress to about a half.</summary>
    private static string ValueOf(int number) => new Random(number).GetHexString(100);

    private static async Task<Fill> FillEventualAsync(FaultCluster cluster, int count)
    {
        using var calls = new EventualCalls(ClientPatience.Unhurried, Token);
        Task<long?> AgreeAsync() => Partitions.AgreeAsync(calls, cluster, Eventual, count, Token);
        Assert.NotNull(await AgreeAsync());
        await cluster.Nodes[2].KillAsync(Token);
        var before = await CopiedAsync(cluster.Nodes.Take(2));

        var fill = await FillAsync(cluster, $"{count} eventual keys", async () => Assert.NotNull(await AgreeAsync()));

        await cluster.UntilAsync("the repairs end", async () =>
            await cluster.CounterAsync(cluster.Nodes[2], "graindb_eventual_needs_repair", Token) == 0
        );
        Assert.InRange(await CopiedAsync(cluster.Nodes) - before, 1, 1.1 * count);
        return fill;

        async Task<double> CopiedAsync(IEnumerable<ClusterNode> nodes) =>
            (
                await Task.WhenAll(
                    nodes.Select(node => cluster.CounterAsync(node, "graindb_eventual_repair_keys_total", Token))
                )
            ).Sum();
    }

    private static async Task<Fill> FillStrongAsync(FaultCluster cluster, GrainDbClient db, int count)
    {
        await db.CreateKeyspaceAsync(Strong, KeyspaceKind.Strong, Token);
        await PutAsync(Enumerable.Range(0, count));
        await cluster.Nodes[2].KillAsync(Token);

        // Otherwise the leaders would show the lost replicas without a lag.
        await PutAsync(Enumerable.Range(0, count / 1000).Select(number => 1000 * number));
        return await FillAsync(cluster, $"{count} strong keys", async () =>
        {
            var waited = Stopwatch.StartNew();
            while ((await cluster.LookAsync(cluster.Nodes[0], Strong, Token))?.All(range => range.IsWhole(3)) != true)
            {
                Assert.True(waited.Elapsed < Hanging.Limit, "the strong ranges do not become whole");
                await Task.Delay(50, Token); // between two questions to another process
            }
        });

        Task<long> PutAsync(IEnumerable<int> numbers) =>
            db.Keyspace(Strong)
                .PutManyAsync(
                    numbers.Select(number => ((Key)NumberedKeys.KeyOf(number), (Blob)ValueOf(number))),
                    cancellationToken: Token
                );
    }

    /// <summary>Starts the last node, which is down, on an empty disk.</summary>
    private static async Task<Fill> FillAsync(FaultCluster cluster, string what, Func<Task> untilWhole)
    {
        var node = cluster.Nodes[2];
        node.LoseData();
        node.Start();
        await node.ReadyAsync(Token);
        var (clock, before) = (Stopwatch.StartNew(), ProcessorSeconds());
        await untilWhole();
        var (took, seconds) = (clock.Elapsed, ProcessorSeconds() - before);
        var memory = await cluster.CounterAsync(node, "graindb_memory_used_bytes", Token);
        Report.Say(
            $"{what}: {took.TotalSeconds:0.0} s, and {seconds:0.0} s of processor time on all nodes; "
                + $"{node.Name} has written {node.WrittenBytes >> 10} KiB, and uses {memory / 1024:0} KiB of memory"
        );
        return new(took, node.WrittenBytes, memory);

        double ProcessorSeconds() =>
            cluster.Nodes.Sum(each =>
            {
                using var process = Process.GetProcessById(each.ProcessId);
                return process.TotalProcessorTime.TotalSeconds;
            });
    }

    private sealed record Fill(TimeSpan Took, long WrittenBytes, double MemoryBytes);
}
