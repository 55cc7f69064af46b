using System.Diagnostics;
using System.Text.Json;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;
using GrainDb.Faults.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// On one node, the range from "b" to "c" is empty for longer than its retention, and must not be merged. Each test
/// waits for about two minutes.
/// </summary>
public sealed class EmptyRangesThatStayTests : IDisposable
{
    private const string Definition = """{"retention":"1m"}""";
    private const int DiskMegabytes = 128;
    private const int FreeMegabytes = 4;
    private const int MaxChangesUntilFull = 5_000;

    /// <summary>A range that may go is sealed within a second. One that had to wait is tried again after ten.</summary>
    private static readonly TimeSpan Observed = TimeSpan.FromSeconds(15);

    private readonly TransactionCalls _calls = new() { Patience = ClientPatience.Unhurried };
    private ClusterNode _node = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _calls.Dispose();

    [LongFact]
    public async Task On_a_full_disk_the_range_serves_reads_and_a_keyspace_can_be_deleted()
    {
        var reason = SmallDisk.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        await using var cluster = await StartAsync("bc", node => node.MountDisk(DiskMegabytes));
        await RequireAsync(HttpMethod.Put, "keyspaces/doomed", "{}");
        await RequireAsync(HttpMethod.Put, "kv/shop/c1", "stays");
        await RequireAsync(HttpMethod.Put, "kv/shop/b1?ttl=1s", "expires");
        var expiry = DateTimeOffset.UtcNow.AddSeconds(1);

        _node.Disk!.FillUpTo(FreeMegabytes);
        await UseUpCatalogLogAsync();
        await UntilAsync("the collection of b1", async () =>
            Timestamp.TryParse((await RangeAtAsync("b")).GetProperty("gcThreshold").GetString(), out var threshold)
            && threshold.ToTime() > expiry
        );

        await StaysAsync("bc");
        Assert.Equal(2, (await RequireAsync(HttpMethod.Get, "kv/shop")).Body.GetProperty("items").GetArrayLength());
        await RequireAsync(HttpMethod.Patch, "keyspaces/doomed", Definition, idempotencyKey: "shorten");
        await RequireAsync(HttpMethod.Delete, "keyspaces/doomed?confirm=doomed", idempotencyKey: "delete");

        _node.Disk.Free();
        await UntilBoundsAsync("b");
    }

    [LongFact]
    public async Task Beside_a_broken_range_it_still_takes_writes()
    {
        await using var cluster = await StartAsync("0abc");
        await RequireAsync(HttpMethod.Put, "kv/shop/c1", "is mislaid");
        var last = Path.Combine(_node.DataDirectory, "ranges", $"{(await RangeAtAsync("c")).GetProperty("id")}");
        await _node.StopAsync(Token);
        Directory.Move(last, Path.Combine(_node.DataRoot, "mislaid"));
        _node.Start();
        await _node.ReadyAsync(Token);

        // The range at "0" is as old and as empty, and its next range is sound.
        await UntilBoundsAsync("0bc");
        await StaysAsync("0bc");

        await RequireAsync(HttpMethod.Put, "kv/shop/b1", "new");
        Assert.False((await SendAsync(HttpMethod.Get, "kv/shop/c1")).IsDone);
    }

    [LongFact]
    public async Task Split_keys_keep_it_and_the_first_definition_still_creates_the_keyspace()
    {
        await using var cluster = await StartAsync("bcd");

        await RequireAsync(HttpMethod.Patch, "keyspaces/shop", """{"splitKeys":["b","c","x"]}""");

        // The bound "d" is not named, and "x" is new.
        await UntilBoundsAsync("bcx");
        await StaysAsync("bcx");
        Assert.Equal("200", (await SendAsync(HttpMethod.Put, "keyspaces/shop", Definition)).Said);
    }

    /// <summary>Starts a node with the keyspace "shop", which has the key "a1" and is split by hand.</summary>
    /// <param name="bounds">Each character is the first key of a range.</param>
    /// <param name="prepare">Done to the node before its start.</param>
    private async Task<FaultCluster> StartAsync(string bounds, Action<ClusterNode>? prepare = null)
    {
        var network = new LoopbackNetwork { HasOwnMembership = false };
        var cluster = await FaultCluster.StartEmptyAsync(1, network, prepare, Token);
        try
        {
            _node = cluster.Nodes[0];
            await RequireAsync(HttpMethod.Put, "keyspaces/shop", Definition);
            await RequireAsync(HttpMethod.Put, "kv/shop/a1", "stays");
            foreach (var key in bounds)
            {
                // A range that was just split refuses the next split for a moment.
                await UntilAsync($"the split at {key}", async () =>
                {
                    var path = $"ranges/{(await RangesAsync())[^1].GetProperty("id")}/split";
                    return (await SendAsync(HttpMethod.Post, path, $$"""{"at":"{{key}}"}""")).IsDone;
                });
            }

            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The catalog takes any change as long as it fits into the last segment of its log.</summary>
    private async Task UseUpCatalogLogAsync()
    {
        _calls.Patience = new(TimeSpan.FromSeconds(10), Hanging.Limit); // the node repeats a refused write so long
        for (var minutes = 100; ; minutes++)
        {
            Assert.True(minutes < MaxChangesUntilFull, "a longer retention uses the reserve");
            var answer = await SendAsync(HttpMethod.Patch, "keyspaces/doomed", $$"""{"retention":"{{minutes}}m"}""");
            if ($"{answer.Body}".Contains("disk full", StringComparison.Ordinal))
                break;
        }

        _calls.Patience = ClientPatience.Unhurried;
    }

    private async Task StaysAsync(string bounds)
    {
        var watched = Stopwatch.StartNew();
        await UntilAsync("the end of the observation", async () =>
        {
            Assert.StartsWith("404", (await SendAsync(HttpMethod.Get, "kv/shop/b1")).Said, StringComparison.Ordinal);
            Assert.Equal(bounds, await BoundsAsync());
            return watched.Elapsed > Observed;
        });
    }

    /// <summary>Only ranges with a leader are merged, so it reads those that are to stay or to go.</summary>
    private Task UntilBoundsAsync(string bounds) => UntilAsync($"the bounds {bounds}", async () =>
        {
            await SendAsync(HttpMethod.Get, "kv/shop/b1");
            await SendAsync(HttpMethod.Get, "kv/shop/0");
            return await BoundsAsync() == bounds;
        });

    private async Task UntilAsync(string what, Func<Task<bool>> happened)
    {
        // Between two questions to another process.
        for (var waited = Stopwatch.StartNew(); !await happened(); await Task.Delay(500, Token))
            Assert.True(waited.Elapsed < Hanging.Limit, $"waited in vain for {what}\n{_node.Log}");
    }

    private async Task<string> BoundsAsync() => string.Concat((await RangesAsync()).Select(StartOf));

    private async Task<JsonElement> RangeAtAsync(string key) =>
        (await RangesAsync()).Single(range => StartOf(range) == key);

    private static string? StartOf(JsonElement range) => range.GetProperty("start").GetString();

    private async Task<JsonElement[]> RangesAsync() =>
        [.. (await RequireAsync(HttpMethod.Get, "ranges?keyspace=shop")).Body.GetProperty("ranges").EnumerateArray()];

    private Task<Answer> SendAsync(HttpMethod method, string path, string? body = null) =>
        _calls.SendAsync(method, _node, path, body, idempotencyKey: null, Token);

    private async Task<Answer> RequireAsync(
        HttpMethod method,
        string path,
        string? body = null,
        string? idempotencyKey = null
    )
    {
        var answer = await _calls.SendAsync(method, _node, path, body, idempotencyKey, Token);
        Assert.True(answer.IsDone, $"{method} {path}: {answer}");
        return answer;
    }
}
