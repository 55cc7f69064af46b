using System.Globalization;
using System.Text;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Containment;

/// <summary>
/// A keyspace for each tenant, with one key. <c>GRAINDB_KEYSPACES</c> is the larger number of them, 100 by default.
/// With far fewer, the smaller run never rewrites the log of its manifest, and so deletes more cheaply.
/// </summary>
public sealed class ManyKeyspacesTests
{
    private static readonly int Many = int.Parse(
        Environment.GetEnvironmentVariable("GRAINDB_KEYSPACES") ?? "100",
        CultureInfo.InvariantCulture
    );

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public Task Ten_times_the_eventual_keyspaces_take_at_most_twelve_times_the_memory_and_written_bytes() =>
        CompareAsync("eventual");

    [LongFact]
    public Task Ten_times_the_strong_keyspaces_take_at_most_twelve_times_the_memory_and_written_bytes() =>
        CompareAsync("strong");

    private static async Task CompareAsync(string family)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "counts the written bytes in /proc");

        var few = await MeasureAsync(family, Many / 10);
        var many = await MeasureAsync(family, Many);

        foreach (var (what, bytes) in few)
            Report.Say($"{family}, {what}: {bytes} bytes with {Many / 10} keyspaces, {many[what]} with {Many}");
        Assert.All(few, each => Assert.InRange(many[each.Key], 1, 12 * each.Value));
    }

    /// <returns>The bytes of all three nodes, by what they were for.</returns>
    private static async Task<Dictionary<string, long>> MeasureAsync(string family, int keyspaces)
    {
        await using var cluster = await FaultCluster.StartAsync(3, new LoopbackNetwork(), prepare: null, Token);
        var isEventual = family == "eventual";
        var level = isEventual ? "?consistency=all" : "";
        Dictionary<string, long> bytes = new(StringComparer.Ordinal);
        var lasting = ReplicaDirectories(cluster).ToHashSet(StringComparer.Ordinal);

        var written = Written(cluster);
        await ForAllAsync(HttpMethod.Put, name => $"keyspaces/{name}", $$"""{"family":"{{family}}"}""");
        EndPhase("creating");
        var own = ReplicaDirectories(cluster).Except(lasting, StringComparer.Ordinal).ToList();

        await ForAllAsync(HttpMethod.Put, name => $"kv/{name}/k{level}", "1");
        EndPhase("first use");

        // All nodes, because it is chance how many of a few ranges one node leads, and so how many elect anew.
        await Task.WhenAll(cluster.Nodes.Select(node => node.KillAsync(Token)));
        foreach (var node in cluster.Nodes)
            node.Start();
        written = 0;
        await cluster.ReadyAsync(Token);
        foreach (var node in isEventual ? cluster.Nodes : [])
            await cluster.UntilAsync($"{node.Name} has compared its replicas", async () =>
                await cluster.CounterAsync(node, "graindb_eventual_repair_comparisons_total", Token) >= keyspaces
            );
        Assert.True(await cluster.SeesHealthyAsync(Token));
        await ForAllAsync(HttpMethod.Get, name => $"kv/{name}/k{level}", json: null);
        EndPhase("restarting");
        var memory = await Task.WhenAll(
            cluster.Nodes.Select(node => cluster.CounterAsync(node, "graindb_memory_used_bytes", Token))
        );
        bytes["memory"] = (long)memory.Sum();
        if (isEventual)
            Assert.Equal(3 * keyspaces, own.Count(replica => Directory.EnumerateFiles(replica).Any()));

        await ForAllAsync(HttpMethod.Delete, name => $"keyspaces/{name}?confirm={name}", json: null);
        await cluster.UntilAsync("the replicas are deleted", () => Task.FromResult(!own.Exists(Directory.Exists)));
        EndPhase("deleting");
        return bytes;

        void EndPhase(string what)
        {
            var before = written;
            written = Written(cluster);
            bytes[what] = written - before;
        }

        async Task ForAllAsync(HttpMethod method, Func<string, string> pathOf, string? json)
        {
            foreach (var path in Enumerable.Range(0, keyspaces).Select(number => pathOf($"tenant{number}")))
            {
                using var request = new HttpRequestMessage(method, $"{cluster.Nodes[0].Url}/v1/{path}");
                request.Headers.Add("GrainDb-Timeout", "60s");
                request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
                using var response = await cluster.Http.SendAsync(request, Token);
                var body = await response.Content.ReadAsStringAsync(Token);
                Assert.True(response.IsSuccessStatusCode, $"{method} {path}: {(int)response.StatusCode} {body}");
            }
        }
    }

    private static IEnumerable<string> ReplicaDirectories(FaultCluster cluster) =>
        cluster.Nodes.SelectMany(node => Directory.GetDirectories(Path.Combine(node.DataDirectory, "ranges")));

    private static long Written(FaultCluster cluster) => cluster.Nodes.Sum(node => node.WrittenBytes);
}
