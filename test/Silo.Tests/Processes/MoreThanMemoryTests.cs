using System.Buffers.Text;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using GrainDb.Silo.CommandLine;
using Xunit;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>
/// Three processes with a heap of 256 MiB each hold a multiple of that in random bytes: twice, or as often as
/// <c>GRAINDB_TESTS_HEAPS</c> says.
/// </summary>
public sealed class MoreThanMemoryTests : MemoryTestBase
{
    private const string Cluster = "three processes";
    private const int ValueBytes = 50_000;
    private const long HeapBytes = 256 << 20;

    private static readonly Dictionary<string, string> SmallHeap = new()
    {
        ["DOTNET_GCHeapHardLimit"] = $"0x{HeapBytes:X}",
    };
    private static readonly Dictionary<string, string> SmallBudget = new() { ["GrainDb__MemoryMegabytes"] = "8" };
    private static readonly int Heaps = int.Parse(
        Environment.GetEnvironmentVariable("GRAINDB_TESTS_HEAPS") ?? "2",
        CultureInfo.InvariantCulture
    );

    [LongTheory]
    [InlineData("default", false)]
    [InlineData("default", true)]
    [InlineData("cache", false)]
    public async Task All_comes_back_after_a_kill_and_after_the_loss_of_a_disk(string keyspace, bool isOneKey)
    {
        await StartAsync(Cluster, SmallHeap);
        var written = await FillAsync(keyspace, isOneKey, Heaps * HeapBytes);
        await AssertNeverOutOfMemoryAsync();
        await KillAsync();

        await StartAsync(Cluster, SmallHeap);
        await ReadAllAsync(written);
        await KillAsync();

        Directory.Delete(Path.Combine(DataDirectory, "node3"), recursive: true);
        await StartAsync(Cluster, SmallHeap);
        // The node's own figure leaves out the partitions that it has filled and closed again.
        await AwaitAsync(async () =>
            RunBytesOf("node3") > (Heaps - 0.5) * HeapBytes && await AreAllReplicasSoundAsync()
        );
        await ReadAllAsync(written);
        if (keyspace == "default" && !isOneKey)
            await ScanAllAsync(written);
    }

    [LongTheory]
    [InlineData("default")]
    [InlineData("cache")]
    public async Task Damaged_runs_on_two_nodes_are_found_and_repaired(string keyspace)
    {
        await StartAsync(Cluster, SmallBudget);
        var written = await FillAsync(keyspace, isOneKey: false, 60 << 20);
        await AwaitAsync(AreAllReplicasSoundAsync);
        await KillAsync();
        foreach (
            var path in Directory
                .GetFiles(DataDirectory, "*.run", SearchOption.AllDirectories)
                .Where(path => !path.Contains("node3", StringComparison.Ordinal))
        )
        {
            using var file = File.OpenHandle(path, access: FileAccess.Write);
            await RandomAccess.WriteAsync(file, "damage"u8.ToArray(), 100, Token);
        }

        using var report = new StringWriter();
        Assert.Equal(1, WalTool.Verify(DataDirectory, report));
        Assert.Contains(".run offset 0: block checksum does not match", report.ToString(), StringComparison.Ordinal);

        await StartAsync(Cluster, SmallBudget);
        await AwaitAsync(async () =>
        {
            // Followers read only when they are asked to, and one after the other gets each key.
            foreach (var (each, process) in written.SelectMany(_ => (int[])[0, 1], (each, process) => (each, process)))
                (
                    await Http.GetAsync(
                        UrlOf(process, $"{each.Path}?consistency={(keyspace == "cache" ? "one" : "eventual")}"),
                        Token
                    )
                ).Dispose();
            return await AreAllReplicasSoundAsync() && (await FiguresAsync("damagedReplicas")).Sum() == 0;
        });

        await ReadAllAsync(written);
        await KillAsync();
        foreach (var aside in Directory.GetDirectories(DataDirectory, "*.aside-*", SearchOption.AllDirectories))
            Directory.Delete(aside, recursive: true);
        Assert.True(WalTool.Verify(DataDirectory, report) == 0, report.ToString());
    }

    private static async Task AwaitAsync(Func<Task<bool>> isDone)
    {
        using var limit = new CancellationTokenSource(Hanging.Limit * Heaps / 2);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (!await isDone())
            await timer.WaitForNextTickAsync(limit.Token);
    }

    private async Task<List<JsonNode>> ListAsync(string name) =>
        [.. JsonNode.Parse(await GetAsync($"/v1/{name}"))![name]!.AsArray().OfType<JsonNode>()];

    private async Task<List<long>> FiguresAsync(string name) =>
        (await ListAsync("nodes")).ConvertAll(node => (long?)node["storage"]?[name] ?? 0);

    private long RunBytesOf(string node) =>
        Directory
            .EnumerateFiles(Path.Combine(DataDirectory, node), "*.run", SearchOption.AllDirectories)
            .Sum(path => new FileInfo(path) is { Exists: true } file ? file.Length : 0);

    private async Task<bool> AreAllReplicasSoundAsync() =>
        (await ListAsync("ranges")).TrueForAll(range =>
            range["replicas"]!.AsArray().Count(replica => (string?)replica!["state"] is "member" or "idle") == 3
        );

    /// <summary>A writer may be told to slow down, or lose its answer to an election. Memory is never full.</summary>
    private async Task<List<Written>> FillAsync(string keyspace, bool isOneKey, long bytes)
    {
        var written = new Written[(bytes / ValueBytes) + 1];
        await Parallel.ForAsync(
            0,
            written.Length,
            new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = Token },
            async (number, token) =>
            {
                var path = $"/v1/kv/{keyspace}/{KeyOf(isOneKey ? 0 : number)}";
                for (var watch = Stopwatch.StartNew(); written[number] is null; )
                {
                    using var content = new ByteArrayContent(ValueOf(number, ValueBytes));
                    using var answer = await Http.PutAsync(
                        UrlOf(number, keyspace == "cache" ? $"{path}?consistency=all" : path),
                        content,
                        token
                    );
                    if (answer.IsSuccessStatusCode)
                    {
                        written[number] = new(
                            isOneKey ? $"{path}?asOf={answer.Headers.ETag!.Tag.Trim('"')}" : path,
                            number,
                            ValueBytes
                        );
                        continue;
                    }

                    var problem = await answer.Content.ReadAsStringAsync(token);
                    Assert.True(
                        (string?)JsonNode.Parse(problem)!["code"] is "overloaded" or "unavailable" or "outcome_unknown"
                            && watch.Elapsed < Hanging.Limit,
                        problem
                    );
                }
            }
        );
        return [.. written];
    }

    /// <summary>Not in the order of the numbers, so that all runs overlap.</summary>
    private static string KeyOf(int number) => $"{number % 97:D2}-{number}";

    private async Task ReadAllAsync(List<Written> written)
    {
        await Task.WhenAll(written.Chunk((written.Count / 8) + 1).Select(some => ReadBackAsync([.. some])));
        await AssertNeverOutOfMemoryAsync();
    }

    private async Task ScanAllAsync(List<Written> written)
    {
        var left = new Queue<Written>(written.OrderBy(each => each.Path, StringComparer.Ordinal));
        for (var query = ""; query is not null; )
        {
            using var page = JsonDocument.Parse(
                await Http.GetByteArrayAsync(UrlOf(0, $"/v1/kv/default?limit=40{query}"), Token)
            );
            foreach (var item in page.RootElement.GetProperty("items").EnumerateArray())
                Assert.True(
                    Base64Url
                        .DecodeFromChars(item.GetProperty("value64").GetString())
                        .SequenceEqual(ValueOf(left.Dequeue().Number, ValueBytes))
                );
            query =
                page.RootElement.TryGetProperty("cursor", out var next) && next.GetString() is { } cursor
                    ? $"&cursor={cursor}"
                    : null;
        }

        Assert.Empty(left);
    }
}
