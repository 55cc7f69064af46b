using System.Diagnostics;
using System.Net;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Testing.Tests;

/// <summary>The library as its users have it: these tests see only what is public.</summary>
public sealed class GrainDbClusterTests
{
    private const string Key = "/v1/kv/default/key";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact, OnlyInCi]
    public async Task A_killed_node_answers_nobody_until_it_is_started_again_and_then_has_everything()
    {
        await using var cluster = await GrainDbCluster.StartAsync();
        var (killed, other) = (cluster.Nodes[0], cluster.Nodes[1]);
        await PutAsync(killed, "before");

        await cluster.KillAsync(killed);

        Assert.False(killed.IsRunning);
        await Assert.ThrowsAsync<HttpRequestException>(() =>
            killed.Http.GetAsync(new Uri(Key, UriKind.Relative), Token)
        );
        Assert.Contains(
            "node1 does not run",
            Assert.Throws<InvalidOperationException>(() => killed.Services).Message,
            StringComparison.Ordinal
        );
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.KillAsync(killed));
        await PutAsync(other, "after");

        await cluster.RestartAsync(killed);

        Assert.Equal("after", await GetAsync(killed));
    }

    [LongFact]
    public async Task A_node_that_others_cannot_replace_is_not_drained()
    {
        await using var cluster = await GrainDbCluster.StartAsync();

        using var refused = await SendAsync(cluster.Nodes[0], HttpMethod.Post, "/v1/nodes/node2/drain");

        Assert.Equal(HttpStatusCode.Conflict, refused.StatusCode);
        Assert.Contains(
            "would_lose_replicas",
            await refused.Content.ReadAsStringAsync(Token),
            StringComparison.Ordinal
        );
    }

    [LongFact]
    public async Task Nodes_that_are_killed_at_once_come_back_together_with_everything()
    {
        await using var cluster = await GrainDbCluster.StartAsync();
        await PutAsync(cluster.Nodes[0], "value");

        await Task.WhenAll(cluster.Nodes.Select(cluster.KillAsync));
        await Task.WhenAll(cluster.Nodes.Select(cluster.RestartAsync));

        foreach (var node in cluster.Nodes)
            Assert.Equal("value", await GetAsync(node));
    }

    [LongFact]
    public async Task A_node_that_is_cut_off_cannot_serve_and_the_others_do()
    {
        await using var cluster = await GrainDbCluster.StartAsync();
        var (cutOff, second, third) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        await PutAsync(cutOff, "before");

        await cluster.CutAsync(cutOff, second);
        await cluster.CutOneWayAsync(cutOff, third);

        await PutAsync(second, "after");
        using var request = new HttpRequestMessage(HttpMethod.Get, Key);
        request.Headers.Add("GrainDb-Timeout", "1s");
        using var answer = await cutOff.Http.SendAsync(request, Token);
        Assert.True(
            answer.StatusCode is HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout,
            $"{answer.StatusCode}"
        );

        await cluster.HealAsync();

        Assert.Equal("after", await GetAsync(cutOff));
    }

    [Fact, OnlyInCi]
    public async Task A_key_expires_when_all_clocks_are_set_past_its_time()
    {
        await using var cluster = await GrainDbCluster.StartAsync();
        await PutAsync(cluster.Nodes[0], "value", "?ttl=1h");
        Assert.Equal("value", await GetAsync(cluster.Nodes[1]));

        await cluster.ClockAsync(TimeSpan.FromHours(2));

        foreach (var node in cluster.Nodes)
        {
            using var answer = await SendAsync(node, HttpMethod.Get, Key);
            Assert.Equal(HttpStatusCode.NotFound, answer.StatusCode);
        }
    }

    [LongFact]
    public async Task A_node_whose_clock_is_wrong_leaves_service_until_it_is_right()
    {
        const string WrongClock = "the wall clock of node3 is ";
        await using var cluster = await GrainDbCluster.StartAsync();
        var node = cluster.Nodes[2];

        await cluster.ClockAsync(node, TimeSpan.FromSeconds(5));

        Assert.NotNull(await WhyNotReadyAsync(node));
        var why = await UntilReadinessAsync(node, reason => reason.StartsWith(WrongClock, StringComparison.Ordinal));
        Assert.Contains(" s ahead of ", why, StringComparison.Ordinal);
        // A reading of another clock can be wrong by half a second.
        Assert.InRange(double.Parse(why[WrongClock.Length..].Split(' ')[0]), 4.0, 6.0);
        await UntilReadinessAsync(cluster.Nodes[0], reason => reason.Length == 0);

        await cluster.ClockAsync(node, TimeSpan.Zero);

        Assert.DoesNotContain(WrongClock, await WhyNotReadyAsync(node) ?? "", StringComparison.Ordinal);
        await UntilReadinessAsync(node, reason => reason.Length == 0);
    }

    [LongFact]
    public async Task Data_in_a_directory_of_the_test_stays_for_the_next_cluster_of_the_same_size()
    {
        using var directory = new TemporaryDirectory();
        await using (var cluster = await GrainDbCluster.StartAsync(new() { Nodes = 1, DataDirectory = directory.Path }))
            await PutAsync(cluster.Nodes[0], "value");

        await using (var cluster = await GrainDbCluster.StartAsync(new() { Nodes = 1, DataDirectory = directory.Path }))
            Assert.Equal("value", await GetAsync(cluster.Nodes[0]));
        var refused = await Assert.ThrowsAsync<ArgumentException>(() =>
            GrainDbCluster.StartAsync(new() { DataDirectory = directory.Path })
        );
        Assert.Contains("has the data of 1 nodes, and 3 are to start", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_has_the_services_of_the_test_and_leaves_no_data_behind()
    {
        string directory;
        await using (
            var cluster = await GrainDbCluster.StartAsync(
                new() { Nodes = 1, ConfigureNode = silo => silo.Services.AddSingleton("of the test") }
            )
        )
        {
            Assert.Equal("of the test", cluster.Nodes[0].Services.GetRequiredService<string>());
            directory = cluster.Nodes[0].Services.GetRequiredService<NodeOptions>().DataDirectory;
            Assert.True(Directory.Exists(directory));
        }

        Assert.False(Directory.Exists(Path.GetDirectoryName(directory)));
    }

    [Fact]
    public async Task Waiting_ends_and_says_for_whom()
    {
        var exception = await Assert.ThrowsAsync<TimeoutException>(() =>
            GrainDbCluster.StartAsync(new() { Patience = TimeSpan.FromMilliseconds(1) })
        );

        Assert.StartsWith("node", exception.Message, StringComparison.Ordinal);
    }

    private static Task<string?> WhyNotReadyAsync(ClusterNode node) =>
        node.Services.GetRequiredService<IClusterView>().GetReadinessAsync(readsSuffice: false, Token);

    /// <summary>
    /// Waits for a reason, which is empty when the node is ready. Any node is not ready for a moment when the catalog
    /// answers late.
    /// </summary>
    private static async Task<string> UntilReadinessAsync(ClusterNode node, Func<string, bool> isExpected)
    {
        var waited = Stopwatch.StartNew();
        while (true)
        {
            var reason = await WhyNotReadyAsync(node) ?? "";
            if (isExpected(reason))
                return reason;
            Assert.True(waited.Elapsed < Hanging.Limit, $"{node} still says '{reason}'");
            await Task.Delay(10, Token); // there is no event to wait for
        }
    }

    private static async Task PutAsync(ClusterNode node, string value, string query = "")
    {
        using var content = new StringContent(value);
        using var answer = await SendAsync(node, HttpMethod.Put, Key + query, content);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync(Token));
    }

    private static async Task<string> GetAsync(ClusterNode node)
    {
        using var answer = await SendAsync(node, HttpMethod.Get, Key);
        var text = await answer.Content.ReadAsStringAsync(Token);
        Assert.True(answer.IsSuccessStatusCode, text);
        return text;
    }

    /// <summary>
    /// Sends with the longest time limit. A PUT has an idempotency key, so that the node finds out its outcome when the
    /// leader changes.
    /// </summary>
    private static async Task<HttpResponseMessage> SendAsync(
        ClusterNode node,
        HttpMethod method,
        string path,
        HttpContent? content = null
    )
    {
        using var request = new HttpRequestMessage(method, path) { Content = content };
        request.Headers.Add("GrainDb-Timeout", "60s");
        if (method == HttpMethod.Put)
            request.Headers.Add("Idempotency-Key", Guid.NewGuid().ToString("N"));
        return await node.Http.SendAsync(request, Token);
    }
}
