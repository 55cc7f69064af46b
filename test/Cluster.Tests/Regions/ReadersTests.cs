using System.Net;
using System.Text;
using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Regions;

public sealed class ReadersTests
{
    private const string ForADay = "bounded;max-staleness-ms=86400000";
    private const string HomeAndReader =
        """{"partitioning":"range","splitKeys":["m"],"regions":{"home":"eu","readers":["us"]}}""";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Readers_serve_their_region_also_after_a_restart_in_a_cut_and_follow_splits_and_rules()
    {
        await using var cluster = await StartAsync(nodes: 1);
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes[1]);
        await ChangeAsync(eu, HttpMethod.Put, "/v1/keyspaces/shop", HomeAndReader);

        using var written = await SendAsync(eu, HttpMethod.Put, "/v1/kv/shop/a", "regions=2", "1");
        Assert.Equal("eu1=ok, us1=ok", Header(written, "GrainDb-Replicas"));
        Assert.Equal(
            HttpStatusCode.BadRequest,
            (await SendAsync(eu, HttpMethod.Put, "/v1/kv/shop/a", "regions=3", "2")).StatusCode
        );
        Assert.True(
            Timestamp.TryParse(
                Header(await SendAsync(us, HttpMethod.Put, "/v1/kv/shop/z", "quorum", "2"), "GrainDb-Commit-Timestamp"),
                out var version
            )
        );

        // No client asks now, and the ranges stay led all the same.
        var leader = eu.Services.GetRequiredService<LocalRanges>().Find(RangesOf(eu)[0].Id)!;
        var storage = eu.Services.GetRequiredService<StorageOptions>();
        var usual = storage.UnloadIdleAfter;
        storage.UnloadIdleAfter = TimeSpan.FromMilliseconds(200);
        await cluster.UntilAsync(() =>
            Task.FromResult(
                RangesOf(us) is [_, _] ranges
                    && ranges.All(range => HintOf(us, range) >= version.Add(TimeSpan.FromSeconds(2)))
            )
        );
        storage.UnloadIdleAfter = usual;
        Assert.False(leader.IsStopped);
        await AssertServedByReaderAsync(us, $"/v1/kv/shop/z?asOf={version}", "linearizable", "2");
        var status = await eu.Services.GetRequiredService<IClusterView>().GetRangeAsync(RangesOf(eu)[0].Id, Token);
        Assert.Equal([ReplicaRole.Leader, ReplicaRole.Reader], status.Replicas.Select(replica => replica.Role));

        await cluster.CutRegionAsync("us");
        await cluster.KillAsync(us);
        await cluster.RestartAsync(us);
        await cluster.UntilAsync(async () =>
            (await SendAsync(us, HttpMethod.Get, "/v1/kv/shop", ForADay)).IsSuccessStatusCode
        );
        await AssertServedByReaderAsync(us, "/v1/kv/shop/a", ForADay, "1");
        Assert.Equal(
            2,
            (await JsonAsync(SendAsync(us, HttpMethod.Get, "/v1/kv/shop", "eventual")))
                .GetProperty("items")
                .GetArrayLength()
        );
        Assert.Equal(
            "region_unreachable",
            (await JsonAsync(SendAsync(us, HttpMethod.Get, "/v1/kv/shop/a", "bounded;max-staleness-ms=1")))
                .GetProperty("code")
                .GetString()
        );
        var regions = (await JsonAsync(SendAsync(us, HttpMethod.Get, "/v1/regions")))
            .GetProperty("regions")
            .EnumerateArray()
            .ToList();
        Assert.Equal(
            [("eu", false, false), ("us", true, true)],
            regions.Select(region =>
                (
                    region.GetProperty("name").GetString(),
                    region.GetProperty("reachable").GetBoolean(),
                    region.GetProperty("canFailOver").GetBoolean()
                )
            )
        );
        Assert.Equal("eu", regions[1].GetProperty("readers")[0].GetProperty("from").GetString());

        await cluster.HealAsync();
        await ChangeAsync(eu, HttpMethod.Post, $"/v1/ranges/{RangesOf(eu)[1].Id}/split", """{"at":"t"}""");
        await cluster.UntilAsync(async () =>
            RangesOf(us).Count == 3 && await IsServedByReaderAsync(us, "/v1/kv/shop/z")
        );
        await AssertServedByReaderAsync(us, "/v1/kv/shop/z", ForADay, "2");

        await ChangeAsync(eu, HttpMethod.Patch, "/v1/keyspaces/shop", """{"regions":{"home":"eu","readers":[]}}""");
        await cluster.UntilAsync(() =>
            Task.FromResult(RangesOf(us).All(range => range.Readers is null && !Holds(us, range)))
        );
    }

    [LongFact]
    public async Task A_reader_leaves_a_node_that_is_drained_and_becomes_a_voter_when_the_home_comes_to_it()
    {
        await using var cluster = await StartAsync(nodes: 4);
        var eu = cluster.Nodes[0];
        await ChangeAsync(
            eu,
            HttpMethod.Put,
            "/v1/keyspaces/shop",
            """{"partitioning":"range","replicationFactor":1,"regions":{"home":"eu","readers":["us"]}}"""
        );
        (await SendAsync(eu, HttpMethod.Put, "/v1/kv/shop/a", "regions=2", "1")).EnsureSuccessStatusCode();
        await cluster.UntilAsync(() => Task.FromResult(RangesOf(eu)[0].Readers is not null));
        var drained = cluster.Nodes.Single(node => node.Name == RangesOf(eu)[0].Readers![0].Node);

        await ChangeAsync(eu, HttpMethod.Post, $"/v1/nodes/{drained.Name}/drain", body: null);
        await cluster.UntilAsync(() =>
            Task.FromResult(
                RangesOf(eu)[0].Readers is [var only] && only.Node != drained.Name && !Holds(drained, RangesOf(eu)[0])
            )
        );
        await cluster.UntilAsync(() => IsServedByReaderAsync(drained, "/v1/kv/shop/a"));

        var reader = RangesOf(eu)[0].Readers![0];
        await ChangeAsync(eu, HttpMethod.Patch, "/v1/keyspaces/shop", """{"regions":{"home":"us","readers":["eu"]}}""");
        await cluster.UntilAsync(async () =>
            RangesOf(eu)[0] is { Replicas: [_], Readers: [var only] }
            && only.Node.StartsWith("eu", StringComparison.Ordinal)
            && await IsServedByReaderAsync(eu, "/v1/kv/shop/a")
        );
        Assert.Equal([reader], RangesOf(eu)[0].Replicas);
        await AssertServedByReaderAsync(eu, "/v1/kv/shop/a", ForADay, "1");
    }

    private static Task<GrainDbCluster> StartAsync(int nodes) =>
        GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us"],
                Nodes = nodes,
                Patience = Hanging.Limit,
            }
        );

    private static IReadOnlyList<RangeDescriptor> RangesOf(ClusterNode node) =>
        node.Services.GetRequiredService<CatalogCache>().Current?.FindKeyspace("shop")?.Ranges ?? [];

    private static bool Holds(ClusterNode node, RangeDescriptor range) =>
        node.Services.GetRequiredService<NodeStorage>().FindReplica(range.Id) is not null;

    private static Timestamp HintOf(ClusterNode node, RangeDescriptor range) =>
        range.ReaderOn(node.Name) is { } reader
        && node.Services.GetRequiredService<ReplicaHost>().Hints.Find(reader.Id) is { } hint
            ? hint.Closed
            : Timestamp.Zero;

    private static async Task<bool> IsServedByReaderAsync(ClusterNode node, string path) =>
        await SendAsync(node, HttpMethod.Get, path, ForADay) is { IsSuccessStatusCode: true } read
        && Header(read, "GrainDb-Served-By").EndsWith("role=reader", StringComparison.Ordinal);

    private static async Task AssertServedByReaderAsync(ClusterNode node, string path, string level, string value)
    {
        using var read = await SendAsync(node, HttpMethod.Get, path, level);
        Assert.Equal(value, await read.Content.ReadAsStringAsync(Token));
        Assert.Matches($"^region={node.Region}, .*role=reader$", Header(read, "GrainDb-Served-By"));
        Assert.NotEqual("0", Header(read, "GrainDb-Staleness-Ms"));
    }

    private static async Task ChangeAsync(ClusterNode node, HttpMethod method, string path, string? body)
    {
        using var answer = await SendAsync(node, method, path, level: null, body);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync(Token));
    }

    private static async Task<HttpResponseMessage> SendAsync(
        ClusterNode node,
        HttpMethod method,
        string path,
        string? level = null,
        string? body = null
    )
    {
        using var request = new HttpRequestMessage(method, path)
        {
            Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json"),
        };
        request.Headers.Add("GrainDb-Timeout", "60s");
        if (level is not null)
            request.Headers.Add("GrainDb-Consistency", level);
        return await node.Http.SendAsync(request, Token);
    }

    private static async Task<JsonElement> JsonAsync(Task<HttpResponseMessage> request)
    {
        using var answer = await request;
        return await answer.Content.ReadFromJsonAsync<JsonElement>(Token);
    }

    private static string Header(HttpResponseMessage answer, string name) => answer.Headers.GetValues(name).Single();
}
