using System.Text.Json;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Eventual;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Regions;

/// <summary>
/// An eventual keyspace keeps only the region that has missed its writes. No read at <c>quorum</c> may miss one of
/// them.
/// </summary>
public sealed class RemovedRegionsTests
{
    private const int Keys = 100;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task No_read_at_quorum_misses_a_write_of_the_regions_that_leave()
    {
        using var calls = new EventualCalls(ClientPatience.Unhurried, Token);
        await using var cluster = await FaultCluster.StartEmptyAsync(
            3,
            new LoopbackNetwork { HasOwnMembership = true },
            node => node.Region = RegionRun.Names[node.Number - 1],
            Token
        );
        var (eu, ap) = (cluster.Nodes[0], cluster.Nodes[2]);
        await DoAsync(
            HttpMethod.Put,
            "keyspaces/carts",
            """{"family":"eventual","regions":["eu","us","ap"],"replicationFactor":1,"partitions":4}"""
        );
        await cluster.UntilAsync("no range moves", IsSettledAsync);

        await ap.KillAsync(Token);
        for (var key = 0; key < Keys; key++)
            await DoAsync(HttpMethod.Put, $"kv/carts/k{key}?consistency=quorum", "value");
        await DoAsync(HttpMethod.Patch, "keyspaces/carts", """{"regions":["ap"]}""");
        ap.Start();

        var next = 0;
        await cluster.UntilAsync("only ap has replicas", async () =>
        {
            var isOver = await IsSettledAsync();
            for (var reads = 0; reads < (isOver ? Keys : Keys / 10); reads++)
            {
                var read = await calls.SendAsync(HttpMethod.Get, eu, $"kv/carts/k{next++ % Keys}?consistency=quorum");
                Assert.True(read.Text == "value" || (!isOver && read.Status == 503), read.ToString());
            }

            return isOver;
        });
        Assert.All(await ListAsync("ranges?keyspace=carts", "ranges"), range =>
            Assert.Equal(
                ap.Name,
                Assert.Single(range.GetProperty("replicas").EnumerateArray()).GetProperty("node").GetString()
            )
        );

        async Task DoAsync(HttpMethod method, string path, string body)
        {
            var answer = await calls.SendAsync(method, eu, path, body);
            Assert.True(answer.IsDone, $"{method} {path}: {answer}");
        }

        async Task<bool> IsSettledAsync() =>
            (await ListAsync("operations", "operations")).TrueForAll(operation =>
                operation.GetProperty("state").GetString() != "running"
            );

        async Task<List<JsonElement>> ListAsync(string path, string member) =>
            [.. (await calls.SendAsync(HttpMethod.Get, eu, path)).Json.GetProperty(member).EnumerateArray()];
    }
}
