using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Testing;

namespace GrainDb.Providers.Tests.Operations;

/// <summary>What an operator asks of a node over HTTP.</summary>
internal static class Operator
{
    public static Task<GrainDbCluster> StartAsync(int nodes, string? directory = null, params string[] regions) =>
        GrainDbCluster.StartAsync(
            new()
            {
                Nodes = nodes,
                Regions = regions,
                DataDirectory = directory,
                Patience = Hanging.Limit,
            }
        );

    public static string ConnectionTo(IEnumerable<ClusterNode> nodes, int timeout = 30) =>
        $"{string.Join(',', nodes.Select(node => node.Address.GetLeftPart(UriPartial.Authority)))};Timeout={timeout}";

    /// <summary>Repeats a request while the node answers 503, as it does during an election.</summary>
    public static async Task<JsonNode> AskAsync(
        this ClusterNode node,
        HttpMethod method,
        string path,
        string? json = null
    )
    {
        var text = "";
        await UntilAsync(async () =>
        {
            using var request = new HttpRequestMessage(method, $"/v1/{path}");
            request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
            using var answer = await node.Http.SendAsync(request, Token);
            text = await answer.Content.ReadAsStringAsync(Token);
            Assert.True(answer.IsSuccessStatusCode || (int)answer.StatusCode == 503, $"{path}: {text}");
            return answer.IsSuccessStatusCode;
        });
        return JsonNode.Parse(text)!;
    }

    /// <summary>Begins an operation or a job, and waits until it is done.</summary>
    public static async Task RunAsync(
        this ClusterNode node,
        string path,
        string? json = null,
        string list = "operations"
    )
    {
        var id = (await node.AskAsync(HttpMethod.Post, path, json))["id"];
        await UntilAsync(async () =>
        {
            var job = await node.AskAsync(HttpMethod.Get, $"{list}/{id}");
            Assert.True((string?)job["state"] is "running" or "done", $"{job}");
            return (string?)job["state"] == "done";
        });
    }

    public static async Task CreateKeyspacesAsync(this ClusterNode node, Func<string, string> settings)
    {
        foreach (var keyspace in Application.Keyspaces)
            await node.AskAsync(HttpMethod.Put, $"keyspaces/{keyspace}", settings(keyspace));
    }

    public static async Task<JsonArray> RangesAsync(this ClusterNode node, string query) =>
        (await node.AskAsync(HttpMethod.Get, $"ranges?{query}"))["ranges"]!.AsArray();
}
