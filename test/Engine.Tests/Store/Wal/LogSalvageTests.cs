using System.Buffers.Binary;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation;
using GrainDb.Simulation.Disks;
using static GrainDb.Engine.Tests.Wal.JournalRig;

namespace GrainDb.Engine.Tests.Wal;

/// <summary>
/// The first log of the rig has several segments. Its newer checkpoint lies in the middle of a frame, which is not the
/// first of its segment.
/// </summary>
public sealed class LogSalvageTests : IDisposable
{
    private const int Older = 3;
    private const int Newer = 35;
    private const int Last = 91;
    private const string First = $"{Node}/ranges/1";

    private readonly JournalRig _rig = new();

    public LogSalvageTests()
    {
        while (_rig[0].LastLsn.Value < Last)
            _rig.Write([0], records: 10);
        _rig[0].WriteCheckpoint(Older, "older");
        _rig[0].WriteCheckpoint(Newer, "newer");
    }

    public void Dispose() => _rig.Dispose();

    [Fact]
    public void Any_flipped_byte_costs_only_the_records_from_a_damaged_one_behind_the_checkpoint_on() =>
        Assert.InRange(FlipEverywhere(), 100, int.MaxValue);

    [Fact]
    public void Flipped_bytes_notice_a_replica_that_keeps_its_vote()
    {
        using var made = DeliberateErrors.Make(typeof(StorageFaults), nameof(StorageFaults.SalvageWithVote));

        Assert.Throws<Xunit.Sdk.FalseException>(() => FlipEverywhere());
    }

    [Theory]
    [InlineData(DiskFault.Crash, Newer - 1, Last + 2)]
    [InlineData(DiskFault.Crash, Newer + 2, Newer + 1)]
    [InlineData(DiskFault.Crash, 70, 69)]
    [InlineData(DiskFault.InputOutput, 70, 69)]
    [InlineData(DiskFault.Full, Newer - 1, Last + 2)]
    public void A_fault_at_any_step_leaves_the_same_records_and_the_damaged_file_and_no_vote(
        DiskFault fault,
        int damaged,
        int kept
    )
    {
        _rig.Write([0], records: 2); // only the journal has these
        var at = 0;
        for (var isMet = true; isMet; at++)
        {
            var disk = Copy();
            var before = disk.ReadAll(Spoil(disk, damaged));
            var storage = Start(disk);
            var index = disk.Operations + at;
            disk.Faults = operation => operation.Index == index ? fault : DiskFault.None;
            _ = Record.Exception(() => Open(storage, 0));
            isMet = disk.Operations > index;

            disk = disk.AfterPowerLoss(CrashOutcome.Random(at));
            AssertKeeps(disk, Newer, kept);
            Assert.Contains(Aside(disk), name => disk.ReadAll($"{First}/{name}").AsSpan().StartsWith(Used(before)));
        }

        Assert.InRange(at, 20, 300);
    }

    [Theory]
    [InlineData(Last - 3, Last - 4)]
    [InlineData(Newer + 1, Newer)]
    public void A_tail_behind_the_gap_never_enters_the_log(int damaged, int kept)
    {
        _rig.Write([0], records: 2);
        var disk = Copy();
        Spoil(disk, damaged);
        using (var log = Open(Start(disk), 0))
            log.Append(8, epoch: 2);

        using var again = Open(Start(disk = disk.AfterProcessKill()), 0);

        Assert.Equal(
            [.. TestLog.Entries(Newer + 1, kept - Newer, 1), .. TestLog.Entries((ulong)kept + 1, 8, 2)],
            again.ReadAll()
        );
        Assert.False(disk.FileExists(JournalTail.ParkedPath(Node, RangeOf(0))));
        var keptTails = disk.ListFiles(Node).Count(name => name.StartsWith("tail-1.aside-", StringComparison.Ordinal));
        var inSegment = Aside(disk).Count(name => Find(disk.ReadAll($"{First}/{name}"), Last + 2) >= 0);
        Assert.Equal(1, keptTails + inSegment);
    }

    [Fact]
    public void A_tail_behind_a_damaged_header_goes_on_where_the_segment_ends()
    {
        _rig.Write([0], records: 2);
        var disk = Copy();

        disk.FlipBit(Segments(disk)[^1], offset: 20, bit: 0);

        AssertKeeps(disk, Newer, Last + 2);
    }

    [Fact]
    public void A_checkpoint_outlives_all_segments()
    {
        var disk = Copy();

        Segments(disk).ForEach(disk.Delete);

        AssertKeeps(disk, Newer, Newer);
    }

    [Fact]
    public void A_damaged_checkpoint_that_the_log_does_not_reach_goes_aside_with_the_runs()
    {
        var disk = Copy();
        DurableFile.Replace(disk, $"{First}/{WalFileNames.Run(1)}", [1]);
        var checkpoint = $"{First}/{WalFileNames.Checkpoint(new(Newer))}";
        disk.FlipBit(checkpoint, disk.ReadAll(checkpoint).Length - CheckpointFooter.Bytes - 1, bit: 0);
        Spoil(disk, 20);

        AssertKeeps(disk, Older, 19);

        Assert.Contains($"aside-1-{Path.GetFileName(checkpoint)}", Aside(disk), StringComparer.Ordinal);
        Assert.Contains($"aside-1-{WalFileNames.Run(1)}", Aside(disk), StringComparer.Ordinal);
    }

    [Fact]
    public void A_snapshot_whose_installation_is_decided_outlives_its_segment()
    {
        _rig.Disk.Faults = operation =>
            operation.Kind == DiskOperationKind.Delete && _rig.Disk.FileExists(SnapshotSwitch.CheckpointIn(First))
                ? DiskFault.Crash
                : DiskFault.None;
        Assert.NotNull(Record.Exception(() => _rig[0].InstallSnapshot(lsn: 50, epoch: 2, timestamp: 1, "state")));
        var disk = Copy();

        disk.FlipBit(SnapshotSwitch.SegmentIn(First), offset: 20, bit: 0);

        AssertKeeps(disk, 50, 50);
    }

    [Fact]
    public void An_interrupted_truncation_still_removes_its_records()
    {
        var disk = Copy();
        SuffixTruncation.Begin(new(disk, First, TestLog.Small), RangeOf(0), _rig[0].Replica, from: new(Newer + 3));

        Spoil(disk, Newer - 1);

        AssertKeeps(disk, Newer, Newer + 2);
    }

    [Theory]
    [InlineData(Newer + 1, Newer)] // the checkpoint's last record tells
    [InlineData(Newer, Last)]
    public void The_last_timestamp_is_not_that_of_a_lost_record(int damaged, int kept)
    {
        var disk = Copy();
        Spoil(disk, damaged);

        using var log = Open(Start(disk), 0);

        Assert.Equal(TestLog.EntryAt((ulong)kept, 1).Timestamp, log.LastTimestamp.Value);
    }

    [Fact]
    public void A_value_that_looks_like_the_next_record_is_not_taken_for_it()
    {
        using var forged = TestLog.Batch([TestLog.EntryAt(Last + 2, 1) with { Payload = "BAD0" }]);
        var padding = new byte[WalRecordCodec.EncodedBytes(0) - WalRecordCodec.HeaderBytes];
        var holder = TestLog.EntryAt(Last + 1, 1) with
        {
            Payload = Convert.ToHexString([.. padding, .. forged.Bytes.Span]),
        };
        using var batch = TestLog.Batch([holder, TestLog.EntryAt(Last + 2, 1)]);
        _rig[0].Append(batch);
        _rig[0].WriteCheckpoint(Last + 1, "newest");
        var disk = Copy();
        var segment = Segments(disk)[^1];

        disk.FlipBit(segment, disk.ReadAll(segment).AsSpan().IndexOf(batch.Bytes.Span), bit: 6); // in its length

        AssertKeeps(disk, Last + 1, Last + 2);
    }

    [Fact]
    public void A_promise_below_an_epoch_behind_the_gap_is_lost_and_nothing_changes()
    {
        _rig.Write([0], records: 10, epoch: 10);
        var disk = Copy();
        Spoil(disk, Newer + 1);
        var storage = Start(disk);
        var before = Contents(disk);

        Assert.Throws<WalCorruptionException>(() => Open(storage, 0));

        Assert.False(ReplicaFiles.TryDiscardDamaged(Options(), disk));
        Assert.Equal(before, Contents(disk));
    }

    [Fact]
    public void A_segment_of_a_newer_release_behind_the_damage_keeps_all_files_as_they_are()
    {
        var disk = Copy();
        var (segments, storage) = (Segments(disk), Start(disk));
        disk.FlipBit(segments[0], offset: 20, bit: 0);
        var newer = disk.ReadAll(segments[^1]);
        newer[8] = 9;
        BinaryPrimitives.WriteUInt32LittleEndian(newer.AsSpan(68), Crc32C.Compute(newer.AsSpan(0, 68)));
        DurableFile.Replace(disk, segments[^1], newer);
        var before = Contents(disk);

        Assert.Throws<UnknownFormatException>(() => Open(storage, 0));

        Assert.Throws<UnknownFormatException>(() => ReplicaFiles.TryDiscardDamaged(Options(), disk));
        Assert.Equal(before, Contents(disk));
    }

    [Fact]
    public void Further_damage_deletes_nothing_that_a_salvage_has_kept_or_put_aside()
    {
        var disk = Copy();
        Spoil(disk, Last - 3);
        AssertKeeps(disk, Newer, Last - 4);
        var earlier = Contents(disk).FindAll(file => WalFileNames.IsAside(file.Name));
        Spoil(disk, Last - 6);
        AssertKeeps(disk, Newer, Last - 7);

        Assert.True(ReplicaFiles.TryDiscardDamaged(Options(), disk));

        Assert.Empty(earlier.Except(Contents(disk)));
        Assert.Contains(WalFileNames.Aside(WalFileNames.Checkpoint(new(Newer))), Aside(disk), StringComparer.Ordinal);
    }

    private static List<string> Segments(FaultyFileSystem disk) =>
        LogRecovery.SegmentNames(disk.ListFiles(First)).ConvertAll(name => $"{First}/{name}");

    private static IEnumerable<string> Aside(FaultyFileSystem disk) =>
        disk.ListFiles(First).Where(WalFileNames.IsAside);

    private static List<(string Name, string Content)> Contents(FaultyFileSystem disk) =>
        [.. disk.ListFiles(First).Select(name => (name, Convert.ToHexString(disk.ReadAll($"{First}/{name}"))))];

    private static ReadOnlySpan<byte> Used(byte[] segment) => segment.AsSpan().TrimEnd((byte)0);

    /// <summary>The offset of a record; negative if the segment lacks it.</summary>
    private static int Find(byte[] segment, int lsn)
    {
        using var record = TestLog.Batch([TestLog.EntryAt((ulong)lsn, 1)]);
        return segment.AsSpan().IndexOf(record.Bytes.Span);
    }

    /// <returns>The record's segment.</returns>
    private static string Spoil(FaultyFileSystem disk, int lsn)
    {
        var path = Segments(disk).Single(segment => Find(disk.ReadAll(segment), lsn) >= 0);
        disk.FlipBit(path, Find(disk.ReadAll(path), lsn) + WalRecordCodec.HeaderBytes - 1, bit: 0);
        return path;
    }

    private static void AssertKeeps(FaultyFileSystem disk, int checkpoint, int last)
    {
        var storage = Start(disk);
        using (var log = Open(storage, 0))
        {
            using var newest = log.OpenNewestCheckpoint();
            Assert.Equal(new Lsn((ulong)checkpoint), newest!.Lsn);
            Assert.Equal(
                TestLog.Entries((ulong)checkpoint + 1, last - checkpoint, 1),
                log.ReplayFrom(newest.Lsn.Next).Select(Entry.Of)
            );
        }

        Assert.False(Votes(storage, 0));
        storage.Close();
    }

    private FaultyFileSystem Copy() => _rig.Disk.AfterPowerLoss(CrashOutcome.KeepUnsynced);

    private RangeReplicaOptions Options() =>
        new(RangeOf(0), _rig[0].Replica, First, TestLog.Small, new(1, 1), RangeConfiguration.Unknown);

    /// <returns>The number of flips.</returns>
    private int FlipEverywhere()
    {
        var flips = 0;
        foreach (var path in Segments(_rig.Disk))
        {
            var bytes = _rig.Disk.ReadAll(path);
            var records = Enumerable
                .Range(Newer + 1, Last - Newer)
                .Select(lsn => (Lsn: lsn, Start: Find(bytes, lsn)))
                .Where(record => record.Start >= 0)
                .ToList();
            for (var offset = 0; offset < Used(bytes).Length; offset += Effort.Of(67, 1), flips++)
            {
                var disk = Copy();
                disk.FlipBit(path, offset, offset % 8);
                var hit = records.FindIndex(record =>
                    WalRecordCodec.TryReadSize(bytes.AsSpan(record.Start), out var size)
                    && offset >= record.Start
                    && offset < record.Start + size
                );
                AssertKeeps(disk, Newer, hit < 0 ? Last : records[hit].Lsn - 1);
            }
        }

        return flips;
    }
}
