using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using Microsoft.Extensions.DependencyInjection;
using static GrainDb.Cluster.Tests.Regions.ForcedFailoverTests;

namespace GrainDb.Cluster.Tests.Regions;

/// <summary>Empty ranges that have readers in another region.</summary>
public sealed class MergedRangesTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Readers_and_successors_have_the_new_keys_of_a_merged_interval_and_no_deleted_one()
    {
        await using var cluster = await StartAsync(nodes: 1, readers: "us", silo =>
            silo.Services.AddSingleton(new NodeBounds { Capacity = new() { ProtectionScale = 0.001 } })
        );
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes[1]);
        foreach (var node in cluster.Nodes)
            node.Services.GetRequiredService<StorageOptions>().ShortestCollectionInterval = TimeSpan.Zero;
        await JsonAsync(eu, HttpMethod.Patch, "/v1/keyspaces/bank", """{"retention":"90m"}""");
        foreach (var key in (string[])["g", "e", "c"])
        {
            await cluster.PutAsync(0, "bank", key, "1");
            await cluster.UntilAsync(async () =>
                (
                    await SendAsync(eu, HttpMethod.Post, $"/v1/ranges/{RangesOf(eu, "bank")[0].Id}/split", At(key))
                ).IsSuccessStatusCode
            );
        }

        // A range collects at once when it is an hour behind its retention.
        await DeleteAsync(eu, "c");
        await cluster.ClockAsync(TimeSpan.FromHours(3));
        await UntilStartsAsync(",c,g,m");
        await UntilReadersHaveAsync(cluster, us, (await cluster.PutAsync(0, "bank", "d", "1")).Version);
        Assert.Equal("d e g", await ScanAsync(us, "eventual"));

        // The successor of a range that has grown becomes empty in its turn, and the old home is its reader.
        await cluster.CutRegionAsync("eu");
        var upTo = TimestampOf((await PreviewAsync(cluster, us)).GetProperty("acceptLossAfter").GetString()!);
        await ForceAsync(cluster, us, upTo);
        Assert.Equal("d e g", await ScanAsync(us, "linearizable"));
        await DeleteAsync(us, "d");
        await DeleteAsync(us, "e");
        await cluster.HealAsync();
        await cluster.UntilAsync(() =>
            Task.FromResult(RangesOf(eu, "bank").All(range => range.Readers is [{ Node: "eu1" }]))
        );
        await cluster.ClockAsync(TimeSpan.FromHours(6));
        await UntilStartsAsync(",c,m");
        await UntilReadersHaveAsync(cluster, eu, (await cluster.PutAsync(1, "bank", "f", "1")).Version);
        Assert.Equal("f g", await ScanAsync(eu, "eventual"));

        static string At(string key) => $$"""{"at":"{{key}}"}""";

        // Each node has then deleted its replica of the empty range, also the reader's.
        Task UntilStartsAsync(string starts) =>
            cluster.UntilAsync(() =>
                Task.FromResult(
                    cluster.Nodes.All(node =>
                        string.Join(',', RangesOf(node, "bank").Select(range => Encoding.UTF8.GetString(range.Start)))
                            == starts
                        && !node.Services.GetRequiredService<NodeStorage>().KnownRanges().Any(ViewOf(node).IsDeleted)
                    )
                )
            );
    }

    private static async Task DeleteAsync(ClusterNode node, string key)
    {
        using var answer = await SendAsync(node, HttpMethod.Delete, $"/v1/kv/bank/{key}");
        Assert.Equal(HttpStatusCode.NoContent, answer.StatusCode);
    }

    private static async Task<string> ScanAsync(ClusterNode node, string level)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/v1/kv/bank");
        request.Headers.Add("GrainDb-Timeout", "60s");
        request.Headers.Add("GrainDb-Consistency", level);
        using var answer = await node.Http.SendAsync(request, Token);
        var text = await answer.Content.ReadAsStringAsync(Token);
        Assert.True(answer.IsSuccessStatusCode, text);
        var items = JsonNode.Parse(text)!["items"]!.AsArray();
        return string.Join(' ', items.Select(item => (string?)item!["key"]));
    }
}
