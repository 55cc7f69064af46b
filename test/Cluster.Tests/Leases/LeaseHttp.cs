using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;

namespace GrainDb.Cluster.Tests.Leases;

internal sealed record Reply(int Status, string Text, HttpResponseHeaders Headers)
{
    public JsonElement Json => JsonElement.Parse(Text);

    public string Version => Headers.ETag!.Tag.Trim('"');

    public bool IsReplay => Headers.Contains("GrainDb-Idempotent-Replay");

    public string? LeaseDigest => Headers.TryGetValues("GrainDb-Lease-Digest", out var values) ? values.Single() : null;

    public string this[string member] => Json.GetProperty(member).GetString()!;
}

/// <summary>Leases as a program without a client library uses them.</summary>
internal static class LeaseHttp
{
    public static Task<GrainDbCluster> StartAsync(int nodes, params string[] regions) =>
        GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Nodes = nodes,
                Regions = regions,
                Patience = Hanging.Limit,
            }
        );

    /// <summary>Sends a request like <c>GET /path</c>. The JSON has single quotes.</summary>
    public static async Task<Reply> SendAsync(
        this ClusterNode node,
        string line,
        string? json = null,
        params (string Name, string Value)[] headers
    )
    {
        var token = TestContext.Current.CancellationToken;
        using var request = new HttpRequestMessage(new HttpMethod(line.Split(' ')[0]), line.Split(' ')[1]);
        request.Content = json is null
            ? null
            : new StringContent(json.Replace('\'', '"'), Encoding.UTF8, "application/json");
        foreach (
            var (name, value) in headers
                .Append((Name: "GrainDb-Timeout", Value: "60s"))
                .DistinctBy(header => header.Name)
        )
            request.Headers.TryAddWithoutValidation(name, value);
        using var answer = await node.Http.SendAsync(request, token);
        return new((int)answer.StatusCode, await answer.Content.ReadAsStringAsync(token), answer.Headers);
    }

    public static async Task<Reply> ExpectAsync(
        this ClusterNode node,
        int status,
        string line,
        string? json = null,
        params (string Name, string Value)[] headers
    )
    {
        var reply = await node.SendAsync(line, json, headers);
        Assert.True(reply.Status == status, $"{line} on {node}: {reply.Status} {reply.Text}");
        return reply;
    }

    public static async Task<string> GrantAsync(this ClusterNode node, string ttl = "1h") =>
        (await node.ExpectAsync(201, "POST /v1/leases", $"{{'ttl':'{ttl}'}}"))["id"];

    /// <summary>Gets a short lease with one key. On a busy machine a lease can end before its put.</summary>
    public static async Task<string> HoldAsync(this ClusterNode node, string path, string ttl)
    {
        while (true)
        {
            var id = await node.GrantAsync(ttl);
            var put = await node.SendAsync($"PUT /v1/kv/{path}?lease={id}", "1");
            Assert.True(put.Status is 201 or 410, put.Text);
            if (put.Status == 201)
                return id;
        }
    }

    public static async Task<string[]> KeysOfAsync(this ClusterNode node, string id) =>
        [
            .. (await node.ExpectAsync(200, $"GET /v1/leases/{id}"))
                .Json.GetProperty("keys")
                .EnumerateArray()
                .Select(key => $"{key.GetProperty("keyspace")}/{NameOf(key)}"),
        ];

    public static Task UntilGoneAsync(this GrainDbCluster cluster, ClusterNode node, string path) =>
        cluster.UntilAsync(async () => (await node.SendAsync($"GET /v1/kv/{path}")).Status == 404);

    public static async Task<ClusterNode> LeaderOfLeasesAsync(this GrainDbCluster cluster)
    {
        var range = cluster.Service<CatalogCache>(0).Current!.FindActive(SystemKeyspaces.Leases)!.Ranges[0].Id;
        var leader = -1;
        await cluster.UntilAsync(() =>
        {
            leader = Enumerable
                .Range(0, cluster.Nodes.Count)
                .FirstOrDefault(node => cluster.Service<LocalRanges>(node).Find(range) is { HasLease: true }, -1);
            return Task.FromResult(leader >= 0);
        });
        return cluster.Nodes[leader];
    }

    private static JsonElement NameOf(JsonElement key) =>
        key.TryGetProperty("key", out var text) ? text : key.GetProperty("key64");
}
