using System.Globalization;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Eventual;

namespace GrainDb.Faults.Regions;

/// <summary>Two regions write the same eventual keys, and count on the same counter.</summary>
internal sealed class RivalWrites(RegionRun regions)
{
    private const string Siblings = "siblings",
        Newest = "newest",
        Counters = "counters";
    private const int Parallel = 4;

    private static readonly int Keys = Promised.IsMeasured ? 200 : 20;

    private int _counted;

    public async Task CreateAsync()
    {
        foreach (
            var (keyspace, conflict, route) in new[]
            {
                (Siblings, "siblings", "kv"),
                (Newest, "lww", "kv"),
                (Counters, "crdt:counter", "crdt"),
            }
        )
            await regions.CreateAsync(
                keyspace,
                $$"""{"family":"eventual","conflict":"{{conflict}}","partitions":4,"regions":["eu","us"]}""",
                route
            );
    }

    /// <summary>
    /// Writes every key at the default level, with the name of the nodes' region. No request may fail.
    /// </summary>
    public Task WriteAsync(IReadOnlyList<ClusterNode> nodes) =>
        ForEachKeyAsync(async number =>
        {
            var node = nodes[number % nodes.Count];
            await regions.DoAsync(HttpMethod.Put, node, PathOf(Siblings, number), node.Region);
            await regions.DoAsync(HttpMethod.Put, node, PathOf(Newest, number), node.Region);
            var counted = await regions.Calls.SendAsync(
                HttpMethod.Post,
                node,
                $"crdt/{Counters}/hits",
                """{"increment":1}""",
                idempotencyKey: $"{node.Region}-{number}"
            );
            Assert.True(counted.IsDone, counted.ToString());
            Interlocked.Increment(ref _counted);
        });

    /// <summary>Waits until all replicas are equal. It reads no key, which would repair it.</summary>
    public async Task AgreeAsync()
    {
        foreach (var (keyspace, keys) in new[] { (Siblings, Keys), (Newest, Keys), (Counters, 1) })
            Assert.NotNull(
                await Partitions.AgreeAsync(
                    regions.Calls,
                    regions.Cluster,
                    keyspace,
                    keys,
                    TestContext.Current.CancellationToken
                )
            );
    }

    /// <summary>Both values stand, or one does and the other is listed; the counter has every increment once.</summary>
    public async Task AssertAsync()
    {
        var listed = (
            await regions.DoAsync(HttpMethod.Get, regions.In("ap")[0], $"conflicts?keyspace={Newest}&limit=1000")
        )
            .Json.GetProperty("conflicts")
            .EnumerateArray()
            .SelectMany(
                conflict => conflict.GetProperty("losers").EnumerateArray(),
                (conflict, loser) =>
                    (Key: conflict.GetProperty("key").GetString(), Value: loser.GetProperty("value").GetString())
            )
            .ToHashSet();
        foreach (var node in RegionRun.Names.Select(region => regions.In(region)[0]))
        {
            await ForEachKeyAsync(async number =>
            {
                Assert.Equal(
                    ["eu", "us"],
                    (await regions.Calls.SendAsync(HttpMethod.Get, node, PathOf(Siblings, number))).Values
                );
                var winner = (await regions.DoAsync(HttpMethod.Get, node, PathOf(Newest, number))).Text;
                Assert.Contains((PathOf(Newest, number).Split('/')[^1], winner == "eu" ? "us" : "eu"), listed);
            });
            Assert.Equal(
                _counted,
                (await regions.DoAsync(HttpMethod.Get, node, $"crdt/{Counters}/hits"))
                    .Json.GetProperty("value")
                    .GetInt64()
            );
        }

        Report.Say(
            $"{Keys} keys have both values as siblings, {listed.Count} losers are listed, "
                + $"and the counter holds {_counted}"
        );
    }

    private static string PathOf(string keyspace, int number) =>
        string.Create(CultureInfo.InvariantCulture, $"kv/{keyspace}/k{number}");

    private static Task ForEachKeyAsync(Func<int, Task> act) =>
        System.Threading.Tasks.Parallel.ForEachAsync(
            Enumerable.Range(0, Keys),
            new ParallelOptions { MaxDegreeOfParallelism = Parallel },
            async (number, _) => await act(number)
        );
}
