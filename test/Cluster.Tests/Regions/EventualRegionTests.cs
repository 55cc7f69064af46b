using System.Net;
using System.Text;
using System.Text.Json;
using GrainDb.Cluster.Tests.Eventual;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Nodes;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Runs;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Eventual;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Regions;

public sealed class EventualRegionTests
{
    private const int Keys = 10;

    private static readonly (string Name, string Policy)[] Keyspaces =
    [
        ("carts", "siblings"),
        ("notes", "lww"),
        ("hits", "crdt:counter"),
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Two_regions_write_the_same_keys_during_a_cut_and_nothing_is_lost(bool isOnRuns)
    {
        var plan = ClusterPlan.For(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us", "ap"],
                Nodes = 1,
                Patience = Hanging.Limit,
            }
        );
        plan.Storage.RunUse = isOnRuns ? RunUse.Always : RunUse.WhenNeeded;
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(plan);
        var (eu, us, ap) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        foreach (var node in cluster.Nodes)
            node.Http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        foreach (var (name, policy) in Keyspaces)
            await SendAsync(
                eu,
                HttpMethod.Put,
                $"/v1/keyspaces/{name}",
                $$"""{"family":"eventual","conflict":"{{policy}}","partitions":2,"regions":["eu","us"]}"""
            );
        await cluster.RefreshViewsAsync();

        await SendAsync(eu, HttpMethod.Put, "/v1/kv/carts/gone?consistency=each", "1");
        var local = await SendAsync(us, HttpMethod.Get, "/v1/kv/carts/gone?explain=true");
        Assert.Equal(
            ("local", true),
            (local.GetProperty("level").GetString(), local.GetProperty("found").GetBoolean())
        );
        Assert.Equal(
            "us1",
            Assert.Single(local.GetProperty("replicas").EnumerateArray()).GetProperty("node").GetString()
        );

        await cluster.CutRegionAsync("us");
        await WriteAsync(eu);
        await WriteAsync(us);
        await SendAsync(eu, HttpMethod.Delete, "/v1/kv/carts/gone");
        await cluster.KillAsync(us);
        await cluster.RestartAsync(us);

        // The repetition counts nothing. A region without replicas is served by one that it reaches.
        Assert.Equal(Keys, await IncrementAsync(us, "us-0"));
        Assert.Equal(Keys + 1, await IncrementAsync(us, "after-the-restart"));
        Assert.Equal(Keys + 1, await IncrementAsync(ap, "from-afar"));
        var batch = await SendAsync(
            us,
            HttpMethod.Post,
            "/v1/batch",
            """{"ops":[{"get":{"keyspace":"carts","key":"k0"}}]}"""
        );
        Assert.Equal(200, batch.GetProperty("results")[0].GetProperty("status").GetInt32());
        foreach (
            var (method, level) in new[]
            {
                (HttpMethod.Put, "each"),
                (HttpMethod.Get, "quorum"),
                (HttpMethod.Delete, "all"),
            }
        )
        {
            var refusal = await SendAsync(
                us,
                method,
                $"/v1/kv/carts/k0?consistency={level}",
                expected: HttpStatusCode.ServiceUnavailable
            );
            Assert.Equal("region_unreachable", refusal.GetProperty("code").GetString());
        }

        await cluster.HealAsync();
        foreach (var (name, _) in Keyspaces)
            await cluster.UntilAgreedAsync(name);
        foreach (var node in cluster.Nodes)
            await CheckAgreedAsync(node);
    }

    [LongFact]
    public async Task A_region_that_counts_as_lost_and_is_taken_out_hands_over_what_it_wrote()
    {
        const int Many = 1000;
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us", "ap"],
                Nodes = 3,
                Patience = Hanging.Limit,
            }
        );
        var (eu, us, ap) = (0, 3, 6);
        var meta = cluster.Nodes[eu].Services.GetRequiredService<CatalogCache>();
        await SendAsync(
            cluster.Nodes[eu],
            HttpMethod.Put,
            "/v1/keyspaces/carts",
            """{"family":"eventual","regions":["eu","us","ap"]}"""
        );
        await cluster.RefreshViewsAsync();
        var client = new EventualClient(cluster, "carts");

        await cluster.CutRegionAsync("us");
        await PutAsync(eu, Many, "eu");
        await PutAsync(us, Many, "us");
        await cluster.HealAsync();
        await cluster.UntilAgreedAsync("carts");
        await CheckAsync(ap, Many, "eu", "us");

        await cluster.CutRegionAsync("us");
        foreach (var node in cluster.Nodes)
            node.Services.GetRequiredService<NodeOptions>().DeadNodeTimeout = TimeSpan.FromSeconds(5);
        await cluster.UntilAsync(() => Task.FromResult(meta.Current!.Lost.IsSupersetOf(["us1", "us2", "us3"])));
        Assert.StartsWith(
            "Region us does not respond.",
            Assert.Single(await WarningsAsync("eu", "ap")),
            StringComparison.Ordinal
        );
        Assert.Empty(await WarningsAsync("eu", "us"));
        await SendAsync(cluster.Nodes[eu], HttpMethod.Patch, "/v1/keyspaces/carts", """{"regions":["eu","ap"]}""");
        await UntilReplicasAsync(6);
        await PutAsync(us, Many / 10, "us alone");
        await cluster.HealAsync();
        await cluster.UntilAsync(() => Task.FromResult(meta.Current!.Moves.All(move => move.Leaving is null or [])));
        await CheckAsync(us, Many / 10, "eu", "us", "us alone");

        await SendAsync(cluster.Nodes[eu], HttpMethod.Patch, "/v1/keyspaces/carts", """{"regions":["eu","ap","us"]}""");
        await UntilReplicasAsync(9);
        await cluster.RefreshViewsAsync();
        await cluster.CutRegionAsync("us");
        await CheckAsync(us, Many / 10, "eu", "us", "us alone");

        async Task<string[]> WarningsAsync(params string[] regions)
        {
            var body = JsonSerializer.Serialize(new { regions });
            var plan = await SendAsync(cluster.Nodes[eu], HttpMethod.Post, "/v1/keyspaces/carts/plan", body);
            return [.. plan.GetProperty("warnings").EnumerateArray().Select(warning => warning.GetString()!)];
        }

        Task UntilReplicasAsync(int replicas) =>
            cluster.UntilAsync(() =>
                Task.FromResult(
                    meta.Current!.FindKeyspace("carts")!.Ranges.All(range => range.Replicas.Length == replicas)
                )
            );

        Task PutAsync(int first, int keys, string value) =>
            Parallel.ForAsync(0, keys, Token, async (key, _) =>
                Assert.Null((await client.PutAsync(first + (key % 3), $"k{key}", value, EventualLevel.Local)).Failure)
            );

        Task CheckAsync(int first, int keys, params string[] values) =>
            Parallel.ForAsync(0, keys, Token, async (key, _) =>
                Assert.Equal(values, await client.ValuesAsync(first + (key % 3), $"k{key}", EventualLevel.Local))
            );
    }

    private static async Task WriteAsync(ClusterNode node)
    {
        for (var key = 0; key < Keys; key++)
        {
            await SendAsync(node, HttpMethod.Put, $"/v1/kv/carts/k{key}", $"\"{node.Region}\"");
            await SendAsync(node, HttpMethod.Put, $"/v1/kv/notes/k{key}", $"\"{node.Region}\"");
            Assert.Equal(key + 1, await IncrementAsync(node, $"{node.Region}-{key}"));
        }
    }

    private static async Task CheckAgreedAsync(ClusterNode node)
    {
        var conflicts = (await SendAsync(node, HttpMethod.Get, "/v1/conflicts?keyspace=notes"))
            .GetProperty("conflicts")
            .EnumerateArray()
            .ToList();
        for (var key = 0; key < Keys; key++)
        {
            var cart = await SendAsync(
                node,
                HttpMethod.Get,
                $"/v1/kv/carts/k{key}",
                expected: HttpStatusCode.MultipleChoices
            );
            Assert.Equal(
                ["eu", "us"],
                cart.GetProperty("siblings")
                    .EnumerateArray()
                    .Select(sibling => sibling.GetProperty("json").GetString())
                    .Order(StringComparer.Ordinal)
            );

            var winner = await SendAsync(node, HttpMethod.Get, $"/v1/kv/notes/k{key}");
            var loser = Assert
                .Single(conflicts, conflict => conflict.GetProperty("key").GetString() == $"k{key}")
                .GetProperty("losers")[0]
                .GetProperty("json");
            Assert.Equal(["eu", "us"], new[] { winner.GetString(), loser.GetString() }.Order(StringComparer.Ordinal));
        }

        Assert.Equal(
            (2 * Keys) + 2,
            (await SendAsync(node, HttpMethod.Get, "/v1/crdt/hits/home")).GetProperty("value").GetInt32()
        );
        await SendAsync(node, HttpMethod.Get, "/v1/kv/carts/gone", expected: HttpStatusCode.NotFound);
    }

    private static async Task<int> IncrementAsync(ClusterNode node, string idempotencyKey) =>
        (await SendAsync(node, HttpMethod.Post, "/v1/crdt/hits/home", """{"increment":1}""", idempotencyKey))
            .GetProperty("value")
            .GetInt32();

    /// <summary>Sends a request that must succeed, or have the expected status.</summary>
    private static async Task<JsonElement> SendAsync(
        ClusterNode node,
        HttpMethod method,
        string path,
        string? json = null,
        string? idempotencyKey = null,
        HttpStatusCode? expected = null
    )
    {
        using var request = new HttpRequestMessage(method, path)
        {
            Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json"),
        };
        if (idempotencyKey is not null)
            request.Headers.Add("Idempotency-Key", idempotencyKey);
        using var answer = await node.Http.SendAsync(request, Token);
        var body = await answer.Content.ReadAsStringAsync(Token);
        Assert.True(
            expected is null ? answer.IsSuccessStatusCode : answer.StatusCode == expected,
            $"{method} {path} at {node.Name}: {answer.StatusCode} {body}"
        );
        return body.Length == 0 ? default : JsonElement.Parse(body);
    }
}
