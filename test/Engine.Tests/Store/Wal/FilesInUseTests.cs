using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Tests.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Wal;

/// <summary>A disk that refuses to rename and delete open files, as Windows does.</summary>
public sealed class FilesInUseTests
{
    private static readonly WalIOException Refusal = new("rename", "a", 32, "in use") { IsInUse = true };

    private readonly FaultyFileSystem _disk = new() { ReplacesOpenFiles = false };
    private TimeSpan _slept;

    [Fact]
    public void A_refused_call_is_repeated_until_its_file_is_free() =>
        Assert.Equal(7, FilesInUse.Repeat(() => _slept.TotalSeconds < 1.5 ? throw Refusal : 7, Sleep));

    [Fact]
    public void The_wait_has_an_end()
    {
        Assert.Throws<WalIOException>(() => FilesInUse.Repeat<int>(() => throw Refusal, Sleep));
        Assert.Equal(FilesInUse.LongestWait, _slept);
    }

    [Fact]
    public void No_other_error_is_repeated()
    {
        var failure = new WalIOException("rename", "a", 5, "I/O error");
        Assert.Throws<WalIOException>(() => FilesInUse.Repeat<int>(() => throw failure, Sleep));
        Assert.Equal(TimeSpan.Zero, _slept);
    }

    [Fact]
    public void An_old_segment_in_use_leaves_no_gap_and_goes_later()
    {
        using var log = WithSegmentInUse();
        var segments = TestLog.Segments(_disk);
        log.DeleteLeftovers();
        log.Append(1);
        using (var restarted = TestLog.Open(_disk.AfterPowerLoss(CrashOutcome.LoseUnsynced)))
            Assert.Equal(TestLog.Entries(1, 301, epoch: 1), restarted.ReadAll());

        Release();
        log.DeleteLeftovers();

        Assert.DoesNotContain(segments[1], TestLog.Segments(_disk));
        Assert.EndsWith(WalFileNames.Segment(log.FirstLsn), TestLog.Segments(_disk)[0], StringComparison.Ordinal);
    }

    [Fact]
    public void A_truncated_log_keeps_the_old_segments_that_it_has_read_again()
    {
        using var log = WithSegmentInUse();
        log.TruncateSuffix(new(291));

        Release();
        log.DeleteLeftovers();

        Assert.Equal(TestLog.Entries(1, 290, epoch: 1), log.ReadAll());
    }

    [Fact]
    public void A_checkpoint_in_use_is_abandoned_and_its_name_can_be_used_again()
    {
        using var log = TestLog.Open(_disk);
        log.Append(5);
        _disk.ForeignUseOf = _ => ForeignUse.Lasting;
        Assert.Throws<WalIOException>(() => log.WriteCheckpoint(5, "state"));
        Assert.Equal((WalStatus.Healthy, 0ul), (log.Status, log.CheckpointLsn.Value));

        Release();
        using var writer = log.BeginCheckpoint(new(5), []);
        log.DeleteLeftovers();
        writer.Commit();

        Assert.Equal(5ul, log.CheckpointLsn.Value);
    }

    [Fact]
    public void A_checkpoint_that_is_being_sent_is_not_replaced_and_the_log_continues()
    {
        using var log = TestLog.Open(_disk);
        log.Append(5);
        log.WriteCheckpoint(5, "state");

        using (log.OpenNewestCheckpoint())
            Assert.Throws<WalIOException>(() => log.WriteCheckpoint(5, "state"));

        log.WriteCheckpoint(5, "state");
        Assert.Equal(WalStatus.Healthy, log.Status);
    }

    [Fact]
    public void A_large_first_batch_replaces_the_empty_segment()
    {
        using var log = TestLog.Open(_disk);

        Assert.Equal(log.Append(100), log.ReadAll());
        Assert.Equal(1, log.Counters.Rotations);
    }

    [Fact]
    public void An_empty_segment_stays_usable_if_its_replacement_does_not_fit()
    {
        using var log = TestLog.Open(_disk);
        _disk.CapacityBytes = _disk.UsedBytes;

        Assert.Throws<DiskFullException>(() => log.Append(100));
        Assert.Equal(log.Append(1), log.ReadAll());
    }

    [Theory]
    [InlineData(".run")]
    [InlineData(".ckpt")]
    public void A_quiet_replica_deletes_its_old_files_once_they_are_free(string extension)
    {
        var (undisturbed, replica) = (new DiskReplica(new()), new DiskReplica(_disk));
        _disk.ForeignUseOf = path => Path.GetExtension(path) == extension ? ForeignUse.Brief : ForeignUse.None;
        FlushAndMerge(undisturbed);
        FlushAndMerge(replica);
        Assert.True(replica.RunPaths.Length > undisturbed.RunPaths.Length);

        Release();
        replica.Merge();

        Assert.Equal(undisturbed.Disk.ListFiles(replica.Directory), _disk.ListFiles(replica.Directory));
        Assert.Equal(undisturbed.Content(), replica.Content());
    }

    private static void FlushAndMerge(DiskReplica replica)
    {
        for (var at = 1ul; at <= 12; at++)
        {
            replica.Write(at, RangeRig.Put($"k{at}", "value"));
            replica.Owner.Freeze();
            replica.Checkpoint();
            replica.Maintain();
        }
    }

    private WriteAheadLog WithSegmentInUse()
    {
        var log = TestLog.Open(_disk);
        for (var i = 0; i < 60; i++)
            log.Append(5);
        log.WriteCheckpoint(200, "state");
        log.WriteCheckpoint(250, "state");
        _disk.ForeignUseOf = path =>
            Path.GetFileName(path) == WalFileNames.Segment(new(1)) ? ForeignUse.Lasting : ForeignUse.None;
        log.TruncatePrefix(new(251));
        return log;
    }

    private void Release() => _disk.ForeignUseOf = _ => ForeignUse.None;

    private void Sleep(TimeSpan pause) => _slept += pause;
}
