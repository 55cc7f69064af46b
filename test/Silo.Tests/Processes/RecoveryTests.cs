using System.Net;
using System.Text;
using System.Text.Json;
using GrainDb.Silo.Tests.Membership;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>Two of three processes are lost for good, and an operator follows docs/operations/recover.md.</summary>
public sealed class RecoveryTests : IAsyncDisposable
{
    private const int Keys = 40;

    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, Ports> _ports = new()
    {
        ["a"] = new(),
        ["b"] = new(),
        ["c"] = new(),
    };
    private readonly Dictionary<string, GrainDbProcess> _running = [];
    private readonly HttpClient _http = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        foreach (var (node, process) in _running)
            TestContext.Current.TestOutputHelper?.WriteLine($"{node}: {process.Errors}");
        await KillAsync([.. _running.Keys]);
        _http.Dispose();
        _directory.Dispose();
    }

    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_survivor_serves_every_key_and_the_old_nodes_do_not_return(bool hasOwnMembership)
    {
        if (hasOwnMembership)
            await RunAsync(0, "init");
        await ReadyAsync("a", "b", "c");
        await FillAsync();
        await KillAsync("b", "c");
        await UntilMetricsShowTheLossAsync();

        string[] offline = ["recover", "--data", "data", "--node", "a", "--lost", "b,c"];
        Assert.Contains("data/a", await RunAsync(2, offline), StringComparison.Ordinal); // it still runs
        await KillAsync("a");
        await RunAsync(2, [.. offline, "--confirm", "0123456789abcdef"]);
        await RunAsync(0, [.. offline, "--confirm", PlanIn(await RunAsync(0, offline))]);
        await ReadyAsync("a");

        string[] online = ["recover", "--lost", "b,c", "--endpoint", _ports["a"].Url];
        var plan = PlanIn(await RunAsync(0, online));
        await RunAsync(0, [.. online, "--confirm", plan, "--no-wait"]);
        await KillAsync("a");
        await ReadyAsync("a");
        Assert.Contains("is done", await RunAsync(0, [.. online, "--confirm", plan]), StringComparison.Ordinal);
        await AssertKeysAsync("a", "one");
        await PutAsync("kv/shop/after", "after");

        if (!hasOwnMembership)
        {
            // Alone they cannot know better. They stop serving when the survivor is back.
            await KillAsync("a");
            await ReadyAsync("b", "c");
            await ReadyAsync("a");
            await UntilOldNodesLogAsync("the catalog was recovered without this node");
            await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync("b", "kv/shop/0"));
            await KillAsync("b", "c");
            Start("b");
            Start("c");
            await UntilOldNodesLogAsync("this node was removed");
            Assert.Equal("after", await GetAsync("b", "kv/shop/after"));
            await KillAsync("b", "c");
        }

        Directory.Delete(_directory["data/b"], recursive: true);
        Directory.Delete(_directory["data/c"], recursive: true);
        await ReadyAsync("b", "c");
        await UntilThreeReplicasAsync("system.meta", "shop", "carts");
        await KillAsync("a");
        await AssertKeysAsync("b", "quorum");

        void Start(string node)
        {
            string[] membership =
                !hasOwnMembership ? ["--membership", "file:m", "--bootstrap", "a,b,c"]
                : node == "a" ? []
                : ["--join", $"127.0.0.1:{_ports["a"].Cluster}", "--token-file", "data/join.token"];
            _running[node] = GrainDbProcess.Start(_directory.Path, [.. _ports[node].Of(node), .. membership]);
        }

        async Task ReadyAsync(params string[] nodes)
        {
            Array.ForEach(nodes, Start);
            foreach (var node in nodes)
                await _running[node].AnswersAsync($"{_ports[node].Url}/health/ready", HttpStatusCode.OK, Token);
        }
    }

    private static string PlanIn(string preview) => preview.Split("--confirm ")[1][..16];

    /// <summary>The own membership has no majority left, so it declares neither node dead.</summary>
    private Task UntilMetricsShowTheLossAsync() =>
        Members.UntilAsync(async () =>
        {
            var lines = (await _http.GetStringAsync(new Uri($"{_ports["a"].Url}/metrics"), Token)).Split('\n');
            return CountAboveZero("graindb_node_down{") == 2 && CountAboveZero("graindb_range_without_quorum{") == 1;

            int CountAboveZero(string series) =>
                lines.Count(line => line.StartsWith(series, StringComparison.Ordinal) && line.Split(' ')[1] != "0");
        });

    private Task UntilOldNodesLogAsync(string text) =>
        Members.UntilAsync(() =>
            _running.Values.Count(old => old.Errors.Contains(text, StringComparison.Ordinal)) == 2
        );

    private async Task FillAsync()
    {
        await PutAsync("keyspaces/shop", """{"partitioning":"hash","partitions":4}""");
        await PutAsync("keyspaces/carts", """{"family":"eventual","partitions":2,"conflict":"lww"}""");
        await UntilThreeReplicasAsync("system.meta", "default");
        for (var key = 0; key < Keys; key++)
        {
            await PutAsync($"kv/shop/{key}?consistency=all", $"{key}");
            await PutAsync($"kv/carts/{key}?consistency=all", $"{key}");
        }
    }

    private async Task AssertKeysAsync(string node, string eventualLevel)
    {
        for (var key = 0; key < Keys; key++)
        {
            Assert.Equal($"{key}", await GetAsync(node, $"kv/shop/{key}"));
            Assert.Equal($"{key}", await GetAsync(node, $"kv/carts/{key}?consistency={eventualLevel}"));
        }
    }

    private async Task UntilThreeReplicasAsync(params string[] keyspaces)
    {
        foreach (var keyspace in keyspaces)
            await Members.UntilAsync(async () =>
                JsonElement
                    .Parse(await GetAsync("a", $"ranges?keyspace={keyspace}"))
                    .GetProperty("ranges")
                    .EnumerateArray()
                    .All(range =>
                        range
                            .GetProperty("replicas")
                            .EnumerateArray()
                            .Count(replica => replica.GetProperty("state").GetString() is "member" or "idle") == 3
                    )
            );
    }

    private Task<string> GetAsync(string node, string path) =>
        _http.GetStringAsync(new Uri($"{_ports[node].Url}/v1/{path}"), Token);

    private async Task PutAsync(string path, string body)
    {
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using var answer = await _http.PutAsync(new Uri($"{_ports["a"].Url}/v1/{path}"), content, Token);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync(Token));
    }

    private async Task KillAsync(params string[] nodes)
    {
        foreach (var node in nodes)
        {
            _running.Remove(node, out var process);
            await process!.DisposeAsync();
        }
    }

    private async Task<string> RunAsync(int exitCode, params string[] arguments)
    {
        await using var process = GrainDbProcess.Start(_directory.Path, arguments);
        Assert.True(exitCode == await process.ExitAsync(Token), process.Errors);
        return process.Output + process.Errors;
    }
}
