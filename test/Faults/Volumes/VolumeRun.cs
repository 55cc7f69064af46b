using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Scenarios;

namespace GrainDb.Faults.Volumes;

/// <summary>A cluster, and what its answers have promised about keys. Each value names its key.</summary>
internal sealed class VolumeRun(FaultCluster cluster) : IAsyncDisposable
{
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(100);

    /// <summary>By <c>KEYSPACE/KEY</c>. A key whose write has an unknown outcome is not here.</summary>
    private readonly ConcurrentDictionary<string, bool> _mustExist = new(StringComparer.Ordinal);
    private readonly List<string> _keyspaces = [];
    private int _lastKey;
    private bool _isFinished;

    /// <summary>Fails the test only at its end, so that it hides no loss.</summary>
    private string? _wrongRefusal;

    public IReadOnlyList<ClusterNode> Nodes => cluster.Nodes;

    /// <summary>Whether the database's own keyspaces must become healthy too.</summary>
    public bool ChecksAllKeyspaces { get; set; } = true;

    /// <summary>The keys that must exist.</summary>
    public List<string> AcknowledgedKeys => [.. _mustExist.Where(pair => pair.Value).Select(pair => pair.Key)];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<VolumeRun> StartAsync(
        int nodes,
        Action<ClusterNode>? prepare = null,
        bool hasOwnMembership = false
    )
    {
        var cluster = await FaultCluster.StartEmptyAsync(
            nodes,
            new LoopbackNetwork { HasOwnMembership = hasOwnMembership },
            prepare,
            Token
        );
        var run = new VolumeRun(cluster);
        try
        {
            if (hasOwnMembership)
                await cluster.GrownAsync(Token);
            return run;
        }
        catch
        {
            await run.DisposeAsync();
            throw;
        }
    }

    public static Task<VolumeRun> StartOnFaultyDisksAsync(int nodes, bool hasOwnMembership = false)
    {
        Assert.SkipUnless(FaultyDisk.IsAvailable, "needs root, FUSE and python3-fusepy");
        return StartAsync(nodes, node => node.MountFaultyDisk(), hasOwnMembership);
    }

    public static string ValueOf(string key) => $"<value of {key}>";

    /// <summary>Asks until nothing is wrong, which null says.</summary>
    public static async Task UntilAsync(Func<Task<string?>> findProblem)
    {
        var waited = Stopwatch.StartNew();
        while (await findProblem() is { } problem)
        {
            Assert.True(waited.Elapsed < Hanging.Limit, problem);
            await Task.Delay(Pace, Token); // between two questions to other processes
        }
    }

    /// <summary>Creates a keyspace with one range, which each node has.</summary>
    /// <returns>The range's directory in that of a node.</returns>
    public async Task<string> CreateAsync(string keyspace, string family = "strong")
    {
        await RequireAsync(
            HttpMethod.Put,
            $"keyspaces/{keyspace}",
            $$"""{"family":"{{family}}","partitions":1,"replicationFactor":{{Nodes.Count}}}"""
        );
        _keyspaces.Add(keyspace);
        return await DirectoryOfAsync(keyspace);
    }

    /// <summary>The directory of a keyspace's range in that of a node. A recovery changes it.</summary>
    public async Task<string> DirectoryOfAsync(string keyspace) => $"ranges/{(await RangeOfAsync(keyspace))["id"]}";

    /// <summary>The last segment in such a directory of the first node.</summary>
    public string LastSegmentOf(string range) =>
        Directory.GetFiles(Path.Combine(Nodes[0].DataDirectory, range), "wal-*.log").Max(StringComparer.Ordinal)!;

    /// <summary>Waits until the first node has moved a value from its journal to the range's log.</summary>
    public async Task UntilOnlyTheLogHasAsync(string range, string value)
    {
        await UntilAsync(async () =>
            (await File.ReadAllTextAsync(LastSegmentOf(range), Token)).Contains(value, StringComparison.Ordinal)
                ? null
                : $"the log lacks {value}"
        );
        await UntilAsync(async () =>
            (await CommandAsync("wal", "inspect", Nodes[0].DataDirectory)).Output.Contains(
                $"tail of range {Path.GetFileName(range)} ",
                StringComparison.Ordinal
            )
                ? "the journal still has the tail"
                : null
        );
    }

    /// <summary>Runs <c>graindb recover</c>, and confirms its plan.</summary>
    /// <returns>The preview.</returns>
    public async Task<string> RecoverAsync(params string[] where)
    {
        var preview = (await CommandAsync(["recover", .. where])).Output;
        Assert.True(preview.Contains("--confirm ", StringComparison.Ordinal), preview);
        var plan = preview.Split("--confirm ")[1].Split('\n')[0].Trim();
        var (code, output) = await CommandAsync(["recover", .. where, "--confirm", plan]);
        Assert.True(code == 0, output);
        return preview;
    }

    public async Task<(int Code, string Output)> CommandAsync(params string[] arguments)
    {
        await using var command = GrainDbProcess.Start(Nodes[0].DataRoot, arguments);
        return (await command.ExitAsync(Token), command.Output + command.Errors);
    }

    /// <summary>Writes new keys until so many are acknowledged, and returns those.</summary>
    public async Task<List<string>> PutAsync(string keyspace, int count, string query = "")
    {
        var keys = new List<string>();
        while (keys.Count < count)
        {
            await UntilAsync(async () =>
            {
                var key = NewKey(keyspace);
                var answer = await TryPutAsync(key, query, Nodes[keys.Count % Nodes.Count]);
                if (answer.IsSuccess)
                    keys.Add(key);
                return answer.IsSuccess ? null : $"put {key}: {answer}";
            });
        }

        return keys;
    }

    /// <summary>Tries one put in each keyspace through each node.</summary>
    public async Task AssertPutsFailAsync() =>
        Assert.All(
            await Task.WhenAll(
                _keyspaces.SelectMany(_ => Nodes, (keyspace, node) => TryPutAsync(NewKey(keyspace), "", node))
            ),
            answer => Assert.True(answer.IsUnavailable, answer.ToString())
        );

    public async Task DeleteAsync(string key)
    {
        await RequireAsync(HttpMethod.Delete, $"kv/{key}");
        _mustExist[key] = false;
    }

    public async Task DeleteKeyspaceAsync(string keyspace)
    {
        await RequireAsync(HttpMethod.Delete, $"keyspaces/{keyspace}?confirm={keyspace}");
        _keyspaces.Remove(keyspace);
    }

    /// <summary>Meanwhile one client for each keyspace and node writes new keys.</summary>
    public async Task UnderPutsAsync(Func<Task> fault)
    {
        var faulting = WarmThenFaultAsync();
        await Task.WhenAll([faulting, .. _keyspaces.SelectMany(_ => Nodes, WriteAsync)]);

        async Task WarmThenFaultAsync()
        {
            await Task.WhenAll(_keyspaces.Select(keyspace => PutAsync(keyspace, 30)));
            await fault();
        }

        async Task WriteAsync(string keyspace, ClusterNode through)
        {
            using var pace = new PeriodicTimer(Pace * Nodes.Count);
            while (!faulting.IsCompleted && await pace.WaitForNextTickAsync(Token))
                await TryPutAsync(NewKey(keyspace), "", through);
        }
    }

    /// <summary>Acknowledged keys have their values. Deleted keys, and those of refused puts, are absent.</summary>
    public async Task AssertKeysAsync(string? onlyKeyspace = null)
    {
        foreach (var keyspace in onlyKeyspace is null ? _keyspaces : [onlyKeyspace])
        {
            var keys = _mustExist.Where(pair => pair.Key.StartsWith($"{keyspace}/", StringComparison.Ordinal)).ToList();
            var (lost, present) = (new List<string>(), new List<string>());
            foreach (var (key, mustExist) in keys)
            {
                if (await ReadAsync(key) != (mustExist ? ValueOf(key) : null))
                    (mustExist ? lost : present).Add(key);
            }

            var said =
                $"{keyspace}: {lost.Count} of {keys.Count(pair => pair.Value)} acknowledged puts are lost, "
                + $"{present.Count} of {keys.Count(pair => !pair.Value)} deleted or refused keys exist";
            Report.Say(said);
            Assert.True(lost.Count + present.Count == 0, $"{said}: {string.Join(' ', lost.Concat(present).Take(10))}");
        }
    }

    /// <summary>Waits until the key's range serves. Null if there is no such key.</summary>
    public async Task<string?> ReadAsync(string key)
    {
        var answer = await ServedAsync($"kv/{key}");
        Assert.True(answer.IsSuccess || answer.Status == HttpStatusCode.NotFound, $"get {key}: {answer}");
        return answer.IsSuccess ? answer.Body : null;
    }

    /// <summary>Waits until each replica has taken new writes, and no range of any keyspace is unhealthy.</summary>
    /// <returns>The ids of the replicas.</returns>
    public async Task<List<string>> ServingReplicasAsync()
    {
        var ids = new List<string>();
        foreach (var keyspace in _keyspaces)
        {
            var isEventual = (string?)(await RangeOfAsync(keyspace))["family"] == "eventual";
            await PutAsync(keyspace, Nodes.Count, isEventual ? "?consistency=all" : "");
            await UntilAsync(async () =>
            {
                var replicas = (await RangeOfAsync(keyspace))["replicas"]!.AsArray();
                if (replicas.Count != Nodes.Count || !replicas.All(IsCurrent))
                    return $"{keyspace}: {replicas.ToJsonString()}";
                ids.AddRange(replicas.Select(replica => $"{keyspace} {replica!["node"]} {(Guid)replica["id"]!}"));
                return null;
            });
        }

        await UntilAsync(async () =>
            ChecksAllKeyspaces && await RangesAsync("unhealthy=true") is [_, ..] ranges ? ranges.ToJsonString() : null
        );
        await cluster.ReadyAsync(Token);
        return [.. ids.Order(StringComparer.Ordinal)];

        static bool IsCurrent(JsonNode? replica) =>
            (string?)replica!["state"] == "member" && (long)replica["lag"]! == 0;
    }

    public Task KillAsync() => Task.WhenAll(Nodes.Select(node => node.KillAsync(Token)));

    public Task StartAgainAsync()
    {
        foreach (var node in Nodes)
            node.Start();
        return cluster.ReadyAsync(Token);
    }

    /// <summary>All keys are right and the same replicas serve: now, and after a kill of all nodes.</summary>
    public async Task FinishAsync(List<string> replicas)
    {
        await AssertKeysAsync();
        Assert.Equal(replicas, await ServingReplicasAsync());
        await KillAsync();
        await StartAgainAsync();
        await AssertKeysAsync();
        Assert.Equal(replicas, await ServingReplicasAsync());
        Assert.True(_wrongRefusal is null, _wrongRefusal);
        _isFinished = true;
    }

    public async Task RequireAsync(HttpMethod method, string path, string? json = null)
    {
        using var content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        var answer = await SendAsync(Nodes[0], method, path, content, "60s");
        Assert.True(answer.IsSuccess, $"{method} {path}: {answer}");
    }

    public Task<Answer> GetAsync(string path) => SendAsync(Nodes[0], HttpMethod.Get, path, content: null, "5s");

    public async ValueTask DisposeAsync()
    {
        if (!_isFinished)
            FaultRun.TellLogs(cluster);
        await cluster.DisposeAsync();
    }

    private string NewKey(string keyspace) => $"{keyspace}/{Interlocked.Increment(ref _lastKey)}";

    private async Task<Answer> TryPutAsync(string key, string query, ClusterNode through)
    {
        using var content = new StringContent(ValueOf(key));
        var answer = await SendAsync(through, HttpMethod.Put, $"kv/{key}{query}", content, "5s");
        if (!answer.IsSuccess && !answer.IsUnavailable)
            _wrongRefusal ??= $"put {key}: {answer}";
        if (answer.IsSuccess || (string?)JsonNode.Parse(answer.Body)!["outcome"] == "notApplied")
            _mustExist[key] = answer.IsSuccess;
        return answer;
    }

    private async Task<JsonNode> RangeOfAsync(string keyspace) => (await RangesAsync($"keyspace={keyspace}")).Single()!;

    private async Task<JsonArray> RangesAsync(string query) =>
        JsonNode.Parse((await ServedAsync($"ranges?{query}")).Body)!["ranges"]!.AsArray();

    private async Task<Answer> ServedAsync(string path)
    {
        Answer answer = default;
        await UntilAsync(async () => (answer = await GetAsync(path)).IsUnavailable ? $"get {path}: {answer}" : null);
        return answer;
    }

    private async Task<Answer> SendAsync(
        ClusterNode through,
        HttpMethod method,
        string path,
        HttpContent? content,
        string timeout
    )
    {
        using var request = new HttpRequestMessage(method, new Uri($"{through.Url}/v1/{path}")) { Content = content };
        request.Headers.Add("GrainDb-Timeout", timeout);
        using var response = await cluster.Http.SendAsync(request, Token);
        return new(response.StatusCode, await response.Content.ReadAsStringAsync(Token));
    }

    public readonly record struct Answer(HttpStatusCode Status, string Body)
    {
        public bool IsSuccess => Status < HttpStatusCode.MultipleChoices;

        public bool IsUnavailable => Status is HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout;

        public override string ToString() => $"{(int)Status} {Body}";
    }
}
