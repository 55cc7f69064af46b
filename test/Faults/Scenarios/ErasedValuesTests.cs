using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Eventual;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Scenarios;

/// <summary>One process is told to erase values: it says where it has not, and no backup brings them back.</summary>
public sealed class ErasedValuesTests : IAsyncLifetime
{
    private readonly EventualCalls _calls = new(ClientPatience.Unhurried, Token);
    private FaultCluster _cluster = null!;
    private long _range;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private ClusterNode Node => _cluster.Nodes[0];

    public async ValueTask InitializeAsync()
    {
        _cluster = await FaultCluster.StartEmptyAsync(1, new LoopbackNetwork(), Configure, Token);
        await DoAsync(HttpMethod.Put, "keyspaces/shop", """{"partitions":1}""");
        await DoAsync(HttpMethod.Put, "kv/shop/a", "older");
        _range = (await DoAsync(HttpMethod.Get, "ranges?keyspace=shop"))
            .GetProperty("ranges")[0]
            .GetProperty("id")
            .GetInt64();

        static void Configure(ClusterNode node) =>
            node.Environment = new Dictionary<string, string>
            {
                ["GrainDb__MemoryMegabytes"] = "4",
                ["GrainDb__Backups"] = $"{node.DataRoot}-backups",
            };
    }

    public async ValueTask DisposeAsync()
    {
        _calls.Dispose();
        await _cluster.DisposeAsync();
    }

    [LongFact]
    public async Task A_collection_names_a_range_that_keeps_old_versions_after_a_restart()
    {
        Assert.DoesNotContain(_range, await CollectAsync());

        await Node.KillAsync(Token);
        await StartAsync();
        Assert.Contains(_range, await CollectAsync());

        Assert.Equal("older", (await _calls.SendAsync(HttpMethod.Get, Node, "kv/shop/a")).Text);
        Assert.Contains(_range, await CollectAsync());

        async Task<IEnumerable<long>> CollectAsync() =>
            (await DoAsync(HttpMethod.Post, "admin/gc"))
                .GetProperty("pending")
                .EnumerateArray()
                .Select(id => id.GetInt64());
    }

    [LongFact]
    public async Task An_incremental_backup_does_not_restore_the_older_value_of_a_key_that_was_given_up()
    {
        await RunJobAsync("backups", """{"to":"full"}""");
        var newer = RandomText(120_000);
        await DoAsync(HttpMethod.Put, "kv/shop/a", newer);
        var filled = 0;
        await _cluster.UntilAsync("the value is in a run", async () =>
        {
            await DoAsync(HttpMethod.Put, $"kv/shop/z{filled++}", RandomText(500_000));
            return FindInRuns(newer) is not null;
        });
        await DoAsync(HttpMethod.Post, "admin/checkpoint");
        await Node.StopAsync(Token);
        var (path, offset) = FindInRuns(newer)!.Value;
        using (var file = File.OpenHandle(path, access: FileAccess.Write))
            await RandomAccess.WriteAsync(file, "damage"u8.ToArray(), offset, Token);
        await StartAsync();
        Assert.Equal(500, (await _calls.SendAsync(HttpMethod.Get, Node, "kv/shop/a")).Status);

        var plan = (await DoAsync(HttpMethod.Post, $"ranges/{_range}/give-up")).GetProperty("plan").GetString();
        await DoAsync(HttpMethod.Post, $"ranges/{_range}/give-up", $$"""{"confirm":"{{plan}}"}""");
        await RunJobAsync("backups", """{"to":"next","since":"full"}""");
        await RunJobAsync("restore", """{"from":"next","keyspace":"shop","as":"copy"}""");

        Assert.Equal(404, (await _calls.SendAsync(HttpMethod.Get, Node, "kv/copy/a")).Status);
        Assert.Equal(200, (await _calls.SendAsync(HttpMethod.Get, Node, "kv/copy/z0")).Status);
    }

    /// <summary>A run cannot compress it, so the test finds it in the file.</summary>
    private static string RandomText(int length) =>
        Convert.ToBase64String(RandomNumberGenerator.GetBytes(length / 4 * 3));

    private (string Path, int Offset)? FindInRuns(string value)
    {
        foreach (var path in Directory.GetFiles(Node.DataDirectory, "*.run", SearchOption.AllDirectories))
        {
            try
            {
                if (
                    File.ReadAllBytes(path).AsSpan().IndexOf(Encoding.ASCII.GetBytes(value[..32]))
                    is >= 0
                        and var offset
                )
                    return (path, offset);
            }
            catch (FileNotFoundException)
            {
                // A merge has replaced it.
            }
        }

        return null;
    }

    private async Task StartAsync()
    {
        Node.Start();
        await Node.ReadyAsync(Token);
    }

    private async Task RunJobAsync(string route, string body)
    {
        var job = await DoAsync(HttpMethod.Post, $"admin/{route}", body);
        var path = $"admin/backups/jobs/{job.GetProperty("id").GetString()}";
        await _cluster.UntilAsync("the job has ended", async () =>
            (job = await DoAsync(HttpMethod.Get, path)).GetProperty("state").GetString() != "running"
        );
        Assert.True(job.GetProperty("state").GetString() == "done", job.GetRawText());
    }

    private async Task<JsonElement> DoAsync(HttpMethod method, string path, string? body = null)
    {
        var answer = await _calls.SendAsync(method, Node, path, body);
        Assert.True(answer.IsDone, $"{method} {path}: {answer}");
        return answer.Text.Length > 0 ? answer.Json : default;
    }
}
