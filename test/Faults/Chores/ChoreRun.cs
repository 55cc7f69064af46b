using System.Diagnostics;
using System.Text.Json;
using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Eventual;
using GrainDb.Faults.Recording;
using GrainDb.Faults.Scenarios;

namespace GrainDb.Faults.Chores;

/// <summary>Three nodes with more orders than their memory holds, and what an operator asks them.</summary>
internal sealed class ChoreRun : IAsyncDisposable
{
    public const string Index = "by-customer";

    private readonly EventualCalls _calls = new(ClientPatience.Unhurried, Ending);

    private ChoreRun(FaultCluster cluster)
    {
        Cluster = cluster;
        // The longest time limit, because a call that is slow on a busy machine is no failure.
        Db = new($"{string.Join(',', cluster.Nodes.Select(node => node.Url))};Timeout=60");
        Orders = Db.Keyspace<Order>(FaultCluster.Keyspace);
    }

    public FaultCluster Cluster { get; }

    public GrainDbClient Db { get; }

    public Keyspace<Order> Orders { get; }

    public TimeSpan LoadTook { get; private set; }

    /// <summary>Whether the index also has the notes, so that its build takes many chunks.</summary>
    public bool HasLongEntries { get; set; }

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    public static async Task<ChoreRun> StartAsync() =>
        new(await FaultCluster.StartAsync(FaultRun.Nodes, new LoopbackNetwork(), Configure, Ending));

    public async Task LoadAsync()
    {
        var took = Stopwatch.StartNew();
        await Orders.PutManyAsync(Order.WithKeys(Order.All), null, Ending);
        LoadTook = took.Elapsed;
    }

    public Task BuildIndexAsync() =>
        Orders.CreateIndexAsync(
            Index,
            default,
            HasLongEntries
                ? [order => order.Customer, order => order.Number, order => order.Note]
                : [order => order.Customer],
            Ending
        );

    /// <summary>Waits until the build has passed so many keys, and must be called before it ends.</summary>
    public Task BuildPassesAsync(long keys) =>
        UntilAsync($"the build has passed {keys} keys", $"keyspaces/{Orders.Name}/indexes/{Index}", index =>
        {
            Assert.True(Text(index, "state") != "ready", "the index was built before the kill");
            return index.TryGetProperty("passedKeys", out var passed) && passed.GetInt64() >= keys;
        });

    /// <summary>Asks a node that runs, or the given one.</summary>
    public async Task<JsonElement> AskAsync(HttpMethod method, string path, string? body = null, ClusterNode? at = null)
    {
        var answer = await _calls.SendAsync(method, at ?? Cluster.Nodes.First(node => node.IsRunning), path, body);
        Assert.True(answer.IsDone, $"{method} {path}: {answer}");
        return answer.Text.Length > 0 ? answer.Json : default;
    }

    /// <summary>Asks until the answer is the awaited one. A node may refuse while another is being replaced.</summary>
    public async Task<JsonElement> UntilAsync(string what, string path, Func<JsonElement, bool> happened)
    {
        var waited = Stopwatch.StartNew();
        while (true)
        {
            var answer = await _calls.SendAsync(HttpMethod.Get, Cluster.Nodes.First(node => node.IsRunning), path);
            if (answer.IsDone && happened(answer.Json))
                return answer.Json;
            Assert.True(waited.Elapsed < Hanging.Limit, $"not after {Hanging.Limit}: {what}; {path} says {answer}");
            await Task.Delay(50, Ending); // between two questions to other processes
        }
    }

    /// <summary>
    /// Waits until an index is ready, and returns the moment up to which it has all changes. That is too late by the
    /// time that the answer took to arrive.
    /// </summary>
    public async Task<DateTimeOffset> IndexPositionAsync() => PositionOf(await IndexAsync(Orders.Name, _ => true));

    public Task IndexPassesAsync(DateTimeOffset moment, string keyspace = FaultCluster.Keyspace) =>
        IndexAsync(keyspace, index => PositionOf(index) >= moment);

    /// <summary>The indexer runs at the leader of the first range of the entries.</summary>
    public async Task<ClusterNode> IndexerAsync()
    {
        return Named(
            LeaderOf(await UntilAsync("the index has a leader", "ranges", list => LeaderOf(list) is not null))
        );

        static string? LeaderOf(JsonElement list) =>
            RangesOf(list).Where(IsOfIndex).Select(range => Text(range, "leader")).FirstOrDefault();
    }

    /// <summary>The ranges of the orders and of their index that a node does not lead.</summary>
    public async Task<List<long>> NotLedByAsync(ClusterNode node) =>
        [
            .. RangesOf(await AskAsync(HttpMethod.Get, "ranges"))
                .Where(range => IsOfIndex(range) || Text(range, "keyspace") == Orders.Name)
                .Where(range => Text(range, "leader") != node.Name)
                .Select(range => range.GetProperty("id").GetInt64()),
        ];

    /// <summary>The leader of the middle range, which has only old orders.</summary>
    public async Task<ClusterNode> LeaderOfOldOrdersAsync() =>
        Named(
            (await Cluster.LedRangesAsync(Ending)).Single(range => range.Start == FaultCluster.RangePrefix(1)).Leader
        );

    public async Task RestartAsync(ClusterNode node)
    {
        node.Start();
        await Cluster.ReadyAsync(Ending);
        await node.MayStopAsync(Ending);
    }

    /// <summary>A keyspace has exactly these rows, and its index has one entry for each of them and no other.</summary>
    public async Task RequireRowsAsync(IEnumerable<Order> rows, string keyspace = FaultCluster.Keyspace)
    {
        var expected = rows.OrderBy(order => order.Number).ToList();
        var orders = Db.Keyspace<Order>(keyspace);
        var scanned = await orders.ScanAsync().ToListAsync(Ending);
        Assert.Equal(Order.WithKeys(expected), scanned.Select(entry => (entry.Key, entry.Value)));

        await IndexPassesAsync(DateTimeOffset.UtcNow, keyspace);
        var indexed = new List<Order>();
        var examined = 0L;
        var query = orders.Query().OrderBy(order => order.Customer);
        if (HasLongEntries)
            query = query.ThenBy(order => order.Number).ThenBy(order => order.Note);
        string? cursor = null;
        do
        {
            var page = await query.PageAsync(5000, cursor, Ending);
            Assert.Equal(Index, page.Index);
            indexed.AddRange(page.Items.Select(entry => entry.Value));
            examined += page.Examined;
            cursor = page.Cursor;
        } while (cursor is not null);
        Assert.Equal(expected.OrderBy(order => order.Customer, StringComparer.Ordinal), indexed);
        Assert.Equal(expected.Count, examined);
    }

    public async ValueTask DisposeAsync()
    {
        Db.Dispose();
        _calls.Dispose();
        await Cluster.DisposeAsync();
    }

    public static string? Text(JsonElement json, string member) =>
        json.TryGetProperty(member, out var value) ? value.GetString() : null;

    /// <summary>The paces let a backup, a restore and a snapshot last long enough for a kill.</summary>
    private static void Configure(ClusterNode node) =>
        node.Environment = new Dictionary<string, string>
        {
            ["GrainDb__MemoryMegabytes"] = $"{Math.Max(32, Order.Rows / 3000)}",
            ["GrainDb__Backups"] = Path.Combine(Path.GetDirectoryName(node.DataRoot)!, "backups"),
            ["GrainDb__BackupMegabytesPerSecond"] = $"{Math.Max(1, Order.Rows / 25_000)}",
            ["GrainDb__SnapshotMegabytesPerSecond"] = $"{Math.Max(1, Order.Rows / 100_000)}",
        };

    private static JsonElement.ArrayEnumerator RangesOf(JsonElement list) =>
        list.GetProperty("ranges").EnumerateArray();

    private static bool IsOfIndex(JsonElement range) =>
        Text(range, "keyspace")!.StartsWith("system.index.", StringComparison.Ordinal);

    private static DateTimeOffset PositionOf(JsonElement index) =>
        DateTimeOffset.UtcNow.AddMilliseconds(-index.GetProperty("lagMs").GetInt64());

    private Task<JsonElement> IndexAsync(string keyspace, Func<JsonElement, bool> isAwaited) =>
        UntilAsync("the index has caught up", $"keyspaces/{keyspace}/indexes/{Index}", index =>
            Text(index, "state") == "ready" && isAwaited(index)
        );

    private ClusterNode Named(string? name) => Cluster.Nodes.Single(node => node.Name == name);
}
