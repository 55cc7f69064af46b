using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>
/// Three processes with a heap of 256 MiB each hold a multiple of that in random bytes: twice, or as often as
/// <c>GRAINDB_TESTS_HEAPS</c> says.
/// </summary>
public sealed class MoreThanMemoryTests : RunsTestBase
{
    private const long HeapBytes = 256 << 20;

    private static readonly Dictionary<string, string> SmallHeap = new()
    {
        ["DOTNET_GCHeapHardLimit"] = $"0x{HeapBytes:X}",
    };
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
        await AwaitAsync(
            async () => RunBytesOf("node3") > (Heaps - 0.5) * HeapBytes && await AreAllReplicasSoundAsync(),
            Hanging.Limit * Heaps / 2
        );
        await ReadAllAsync(written);
        if (keyspace == "default" && !isOneKey)
            await ScanAllAsync(written);
    }

    private long RunBytesOf(string node) =>
        Directory
            .EnumerateFiles(Path.Combine(DataDirectory, node), "*.run", SearchOption.AllDirectories)
            .Sum(path => new FileInfo(path) is { Exists: true } file ? file.Length : 0);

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
