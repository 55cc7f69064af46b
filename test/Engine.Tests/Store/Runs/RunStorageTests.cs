using System.Text;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>When a node flushes and merges, and what that costs.</summary>
public sealed class RunStorageTests
{
    [Fact]
    public void The_bytes_of_a_file_and_its_manifest_stay_as_they_are()
    {
        var bytes = new List<byte>();
        var writer = new RunFileWriter(1, new() { BlockBytes = 64 }, part => bytes.AddRange(part));
        writer.Add("a"u8, new(9), isTombstone: true, default, []);
        writer.Add("a"u8, new(5), isTombstone: false, new(7), "v"u8);
        writer.Add("b"u8, new(6), isTombstone: false, default, new byte[64]);

        var manifest = new RunManifest(new(4), [new([writer.Finish()])]).Encode();

        Assert.Equal(
            "B168706400C47B78CDA8BD214BDFE587",
            Convert.ToHexString(System.IO.Hashing.XxHash128.Hash([.. bytes, .. manifest]))
        );
    }

    [Theory]
    [InlineData(false, MemoryLevel.Ample)]
    [InlineData(true, MemoryLevel.Exhausted)]
    public void A_node_is_full_only_if_it_cannot_flush(bool isDiskFull, MemoryLevel level)
    {
        var replica = new DiskReplica(new(), budget: 50_000);
        var memory = replica.Replica.Options.Memory;
        Put(replica, 1, keys: 500);
        Assert.Equal((MemoryLevel.Tight, true), (memory.Level, memory.IsFlushBehind));
        replica.Disk.CapacityBytes = isDiskFull ? replica.Disk.UsedBytes : long.MaxValue;

        replica.Storage.Relieve();

        Assert.Equal((level, level == MemoryLevel.Ample), (memory.Level, replica.RunPaths is not []));
        replica.Disk.CapacityBytes = long.MaxValue;
        replica.Storage.Relieve();
        Assert.Equal((MemoryLevel.Ample, 500), (memory.Level, replica.Content().Count));
    }

    [Fact]
    public void A_range_that_fits_gets_no_runs_and_one_that_no_longer_does_loads_into_them()
    {
        var replica = new DiskReplica(new(), budget: 1 << 20);
        Put(replica, 1, keys: 500);
        replica.Storage.Relieve();
        replica.Checkpoint();
        Assert.Empty(replica.RunPaths);

        var small = new DiskReplica(replica.Disk.AfterProcessKill(), budget: 50_000);

        Assert.Equal(0, small.Replica.Store.Table.Versions);
        Assert.Equal(replica.Content(), small.Content());
        Assert.True(small.Replica.ShouldCheckpoint());
    }

    [Fact]
    public void Small_tombstones_in_the_table_give_the_disk_back_once_the_threshold_passes_them()
    {
        var replica = new DiskReplica(new(), sizes: DiskReplica.Sizes with { FileBytes = 8000 });
        Put(replica, 1, keys: 100);
        replica.Replica.Flush();
        var before = replica.Storage.StoredBytes;
        replica.Write(20, [.. Enumerable.Range(0, 50).Select(key => RangeRig.Delete($"{key * 2}/1"))]);
        replica.Collect(19);
        Assert.Equal((false, new Timestamp(20)), (replica.Merge(), replica.Replica.FindShrinkingThreshold()));

        replica.Collect(20);

        Assert.Equal((true, false), (replica.Merge(), replica.Merge()));
        Assert.InRange(replica.RunPaths.Sum(path => replica.Disk.ReadAll(path).Length), before * 0.45, before * 0.55);
    }

    [Fact]
    public void Merges_keep_the_runs_few_and_write_each_byte_a_few_times()
    {
        var replica = new DiskReplica(new());
        for (var flush = 1UL; flush <= 100; flush++)
        {
            Put(replica, flush, keys: 5);
            replica.Replica.Flush();
            replica.Merge();
            Assert.InRange(replica.Owner.Stack!.Layers.Runs.Length, 1, MergePolicy.CrowdedRuns);
        }

        Assert.InRange((double)replica.Storage.WrittenBytes / replica.Storage.StoredBytes, 2, 5);
        Assert.StartsWith("2/", Encoding.UTF8.GetString(replica.Replica.FindMiddle()!), StringComparison.Ordinal);
    }

    [Fact]
    public void A_load_is_merged_in_large_steps_and_its_rest_when_it_has_ended()
    {
        var replica = new DiskReplica(new(), sizes: DiskReplica.Sizes with { LargeFlushBytes = 1000 });
        var runs = new List<int>();
        for (var flush = 1UL; flush <= 14; flush++)
        {
            Put(replica, flush, keys: 5);
            replica.Replica.Flush();
            runs.Add(RunsAfterRound());
        }

        Assert.Equal([1, 2, 3, 4, 5, 6, 7, 8, 9, 1, 2, 3, 4, 5], runs);
        for (var round = 2; round < MergePolicy.LoadedRounds; round++)
            Assert.Equal(5, RunsAfterRound());
        Assert.InRange(RunsAfterRound(), 1, 2);

        int RunsAfterRound()
        {
            replica.Storage.Merge(() => null, TestContext.Current.CancellationToken);
            return replica.Owner.Stack!.Layers.Runs.Length;
        }
    }

    [Fact]
    public void The_middle_is_found_while_the_first_flush_is_under_way()
    {
        var replica = new DiskReplica(new());
        Put(replica, 1, keys: 10);
        replica.Owner.Freeze();

        Assert.Equal("5/1"u8, replica.Replica.FindMiddle()!);
    }

    [Fact]
    public void A_view_keeps_the_files_that_a_merge_has_replaced()
    {
        var replica = RunCrashTests.Filled();
        var files = replica.RunPaths;
        IDisposable view;
        lock (replica.Replica.Gate)
            view = replica.Replica.Store.OpenView();
        using (view)
        {
            Assert.True(replica.Merge());
            replica.Checkpoint();
            Assert.All(files, file => Assert.Contains(file, replica.RunPaths));
        }

        replica.Merge();
        Assert.NotEmpty(files.Except(replica.RunPaths));
        Assert.Equal(replica.Owner.Stack!.Layers.Runs.Sum(run => run.Files.Length), replica.RunPaths.Length);
    }

    [Fact]
    public void A_full_cache_takes_versions_only_at_their_second_read()
    {
        var cache = new BlockCache(new MemoryGuard("node1", 100_000));
        for (var offset = 0; offset < 1000; offset++)
            cache.Offer(new(1, 1, offset), new byte[1000], isIndex: false);
        Assert.NotNull(cache.Find(new(1, 1, 0), isIndex: false));
        Assert.Null(cache.Find(new(1, 1, 999), isIndex: false));

        cache.Offer(new(1, 1, 999), new byte[1000], isIndex: false);

        Assert.Equal(
            [0, 999],
            ((int[])[0, 1, 999]).Where(offset => cache.Find(new(1, 1, offset), isIndex: false) is not null)
        );
        Assert.InRange(cache.Bytes, 80_000, 90_000);
    }

    private static void Put(DiskReplica replica, ulong at, int keys) =>
        replica.Write(
            at,
            [.. Enumerable.Range(0, keys).Select(key => RangeRig.Put($"{key}/{at}", new Random(key).GetHexString(200)))]
        );
}
