using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Simulation.Disks;
using static GrainDb.Engine.Tests.Wal.JournalRig;

namespace GrainDb.Engine.Tests.Wal;

/// <summary>Single cases of the slots. <see cref="JournalTests"/> tries all blocks after all crashes.</summary>
public sealed class LogEndTests
{
    [Fact]
    public void A_log_whose_last_frame_is_spoiled_keeps_the_rest_and_the_damaged_bytes_and_loses_its_vote()
    {
        using var rig = new JournalRig();
        rig.Write(All, records: 3);
        rig.Turns.Journal.EndLap();
        var disk = rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);
        SpoilEnd(disk, SegmentOf(rig[0]));

        var report = Verify(disk, problems: 1);
        var storage = Start(disk);

        Assert.Contains("the log was durable up to LSN 4, but ends at 1", report, StringComparison.Ordinal);
        Assert.DoesNotContain("torn", report, StringComparison.Ordinal);
        Assert.Equal([false, true, true], All.Select(log => Votes(storage, log)));
        Assert.Equal(TestLog.Entries(1, 3, 1), Open(storage, 0).ReadAll());
        Assert.Single(disk.ListFiles(rig[0].Directory), WalFileNames.IsAside);
        Verify(disk, problems: 0);
    }

    [Fact]
    public void A_power_cut_while_a_short_log_is_opened_never_leaves_it_its_vote()
    {
        using var rig = new JournalRig();
        rig.Write([0], records: 3);
        rig.Turns.Journal.EndLap();
        var at = 0;
        for (var isCut = true; isCut; at++)
        {
            var disk = rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);
            SpoilEnd(disk, SegmentOf(rig[0]));
            var storage = Start(disk);
            var index = disk.Operations + at;
            disk.Faults = operation => operation.Index == index ? DiskFault.Crash : DiskFault.None;
            isCut = Record.Exception(() => Open(storage, 0)) is not null;

            Assert.False(Votes(Start(disk.AfterPowerLoss(CrashOutcome.Random(at))), 0));
        }

        Assert.InRange(at, 20, 200);
    }

    [Fact]
    public void A_replay_notes_the_end_of_a_log_that_is_not_opened_afterwards()
    {
        using var rig = new JournalRig();
        rig.Write([0], records: 3);
        var disk = rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);
        Start(disk);
        disk = disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);

        SpoilEnd(disk, SegmentOf(rig[0]));

        Assert.False(Votes(Start(disk), 0));
    }

    [Fact]
    public void A_closed_log_notices_that_its_close_mark_has_gone_with_its_last_records()
    {
        using var rig = new JournalRig();
        rig[0].Dispose();
        var disk = rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);

        disk.Zero(SegmentOf(rig[0]), SegmentHeader.Bytes, TestLog.Small.FirstSegmentBytes);

        Assert.False(Votes(Start(disk), 0));
    }

    [Fact]
    public void A_journal_whose_last_frame_is_spoiled_counts_as_damaged()
    {
        using var rig = new JournalRig();
        rig.Write([0]);
        var disk = rig.Disk.AfterProcessKill();

        SpoilEnd(disk, JournalPath);

        Assert.Contains("the last frames were durable", Verify(disk, problems: 1), StringComparison.Ordinal);
        Assert.False(Votes(Start(disk), 0));
    }

    [Fact]
    public void A_lap_whose_end_is_spoiled_does_not_bring_truncated_records_back()
    {
        using var rig = new JournalRig();
        rig.Write([0]);
        rig.Turns.Journal.EndLap();
        rig.TruncateLast(0);
        rig.Write([0], epoch: 2);
        var disk = rig.Disk.AfterProcessKill();

        SpoilEnd(disk, JournalPath);

        rig.AssertWhole(0, Open(Start(disk), 0));
    }

    [Fact]
    public void A_start_finds_the_short_logs_among_those_that_were_open()
    {
        using var rig = new JournalRig();
        rig.Write(All);
        rig.Turns.Journal.EndLap();
        rig[2].Dispose();
        var disk = rig.Disk.AfterProcessKill();
        SpoilEnd(disk, SegmentOf(rig[0]));
        disk.Zero(SegmentOf(rig[2]), SegmentHeader.Bytes, TestLog.Small.FirstSegmentBytes); // a start does not read it

        var storage = Start(disk);

        Assert.Equal([true, false, false], All.Select(MayLackRecords));
        Assert.Equal([false, true, false], All.Select(log => Votes(storage, log)));
        Assert.DoesNotContain(All, MayLackRecords);

        bool MayLackRecords(int log) => storage.MayLackRecords(storage.FindReplica(RangeOf(log))!);
    }

    [Fact]
    public void A_slot_that_is_torn_or_missing_claims_nothing()
    {
        using var rig = new JournalRig();
        rig.Write(All);
        var disk = rig.Disk.AfterProcessKill();

        disk.FlipBit(LogEnd.PathIn(rig[0].Directory), 10, 0);
        disk.FlipBit(JournalPath + JournalEnd.Suffix, 10, 0);
        disk.Delete(LogEnd.PathIn(rig[1].Directory));
        disk.Create(LogEnd.PathIn(rig[2].Directory)).Dispose();

        Verify(disk, problems: 0);
        rig.AssertWhole(disk);
    }

    [Fact]
    public void No_log_gets_a_slot_while_the_last_release_may_get_the_directory_back()
    {
        using var rig = new JournalRig(isAdmitted: false);
        rig.Write(All);
        rig.SyncSlots();
        var disk = rig.Disk.AfterPowerLoss(CrashOutcome.KeepUnsynced);

        Assert.Empty(StoppedJournal.Replay(disk, Node));
        Assert.DoesNotContain(All, log => disk.FileExists(LogEnd.PathIn(rig[log].Directory)));

        rig.Storage.Admit();
        rig.SyncSlots();
        Assert.All(All, log => Assert.True(rig.Disk.FileExists(LogEnd.PathIn(rig[log].Directory))));
    }

    [Fact]
    public void A_disk_that_refuses_a_slot_fails_no_append_and_the_next_round_writes_it()
    {
        using var rig = new JournalRig();
        rig.Disk.Faults = operation => FaultyFileSystem.IsSlot(operation.Path) ? DiskFault.InputOutput : DiskFault.None;
        rig.Write([0], records: 12);
        rig.SyncSlots();
        Assert.Equal((WalStatus.Healthy, 13UL), (rig[0].Status, rig[0].LastLsn.Value));

        rig.Disk.Faults = _ => DiskFault.None;
        rig.SyncSlots();

        var disk = rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);
        SpoilEnd(disk, SegmentOf(rig[0]));
        Assert.False(Votes(Start(disk), 0));
    }

    [Fact]
    public void A_power_cut_while_a_snapshot_replaces_a_longer_log_costs_no_vote()
    {
        for (var (at, isCut) = (0, true); isCut; at++)
        {
            using var rig = new JournalRig();
            rig.Write([0], records: 12);
            rig.SyncSlots();
            var index = rig.Disk.Operations + at;
            rig.Disk.Faults = operation => operation.Index == index ? DiskFault.Crash : DiskFault.None;
            isCut = Record.Exception(() => rig[0].InstallSnapshot(lsn: 2, epoch: 2, timestamp: 1, "state")) is not null;

            Assert.True(Votes(Start(rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced)), 0));
        }
    }

    [Fact]
    public void A_discarded_log_takes_its_slot_with_it()
    {
        using var rig = new JournalRig();
        rig[0].Dispose();

        WriteAheadLog.DiscardDamaged(rig.Disk, rig[0].Directory, RangeOf(0), rig[0].Replica);

        using var empty = WriteAheadLog.Open(TestLog.Small, rig.Disk, rig[0].Directory, RangeOf(0), rig[0].Replica);
        Assert.Empty(empty.ReadAll());
    }

    [Fact]
    public void A_log_that_has_lost_a_vital_record_is_damaged_and_does_not_go_on_with_the_rest()
    {
        using var rig = new JournalRig();
        rig.Write([0], records: 12);
        rig[0].MarkVital(rig[0].LastLsn);
        var disk = rig.Disk.AfterProcessKill();

        SpoilEnd(disk, SegmentOf(rig[0]));

        Assert.Throws<WalCorruptionException>(() => OpenAlone(disk, rig[0]));
    }

    [Fact]
    public void A_log_that_ends_before_its_checkpoint_is_damaged_and_a_strong_replica_keeps_the_checkpoint()
    {
        using var rig = new JournalRig();
        rig.Write([0], records: 3);
        rig[0].WriteCheckpoint(4, "state");
        var disk = rig.Disk.AfterProcessKill();
        var storage = Start(disk);
        SpoilEnd(disk, SegmentOf(rig[0]));

        Assert.Throws<WalCorruptionException>(() => OpenAlone(disk, rig[0]));

        Assert.False(Votes(storage, 0));
        Assert.Equal(4UL, Open(storage, 0).LastLsn.Value);
    }

    [Fact]
    public void Openings_of_a_short_log_that_fail_leave_one_copy_of_the_damaged_bytes()
    {
        using var rig = new JournalRig();
        rig.Write([0], records: 12);
        var disk = rig.Disk.AfterProcessKill();
        SpoilEnd(disk, SegmentOf(rig[0]));
        var storage = Start(disk);

        disk.Faults = operation => FaultyFileSystem.IsSlot(operation.Path) ? DiskFault.InputOutput : DiskFault.None;
        Assert.Throws<WalIOException>(() => Open(storage, 0));
        disk.Faults = _ => DiskFault.None;

        Assert.False(Votes(storage, 0));
        Assert.Single(disk.ListFiles(rig[0].Directory), WalFileNames.IsAside);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_replay_by_the_operator_reports_a_short_log(bool isClosed)
    {
        using var rig = new JournalRig();
        rig.Turns.Journal.EndLap();
        if (isClosed)
            rig[0].Dispose();
        var disk = rig.Disk.AfterProcessKill();

        disk.Zero(SegmentOf(rig[0]), SegmentHeader.Bytes, TestLog.Small.FirstSegmentBytes);

        Assert.StartsWith(rig[0].Directory, Assert.Single(StoppedJournal.Replay(disk, Node)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_snapshot_that_a_power_cut_has_interrupted_does_not_look_like_a_short_log()
    {
        for (var (at, isCut) = (0, true); isCut; at++)
        {
            using var rig = new JournalRig();
            var index = rig.Disk.Operations + at;
            rig.Disk.Faults = operation => operation.Index == index ? DiskFault.Crash : DiskFault.None;
            isCut = Record.Exception(() => rig[0].InstallSnapshot(lsn: 9, epoch: 2, timestamp: 1, "state")) is not null;

            Assert.Empty(StoppedJournal.Replay(rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced), Node));
        }
    }

    [Fact]
    public void A_truncation_that_meets_a_full_disk_breaks_the_log_or_can_be_repeated()
    {
        for (var (at, isMet) = (0, true); isMet; at++)
        {
            using var rig = new JournalRig();
            rig.Write([0], records: 3);
            var index = rig.Disk.Operations + at;
            rig.Disk.Faults = operation => operation.Index == index ? DiskFault.Full : DiskFault.None;
            var failure = Record.Exception(() => rig[0].TruncateSuffix(new(3)));
            (isMet, rig.Disk.Faults) = (rig.Disk.Operations > index, _ => DiskFault.None);
            if (failure is WalBrokenException)
                continue;

            rig[0].TruncateSuffix(new(3));

            Assert.Equal(TestLog.Entries(1, 2, 1), rig[0].ReadAll());
        }
    }

    [Fact]
    public void The_tail_of_a_closed_log_leaves_the_slot_of_its_successor_alone()
    {
        using var rig = new JournalRig();
        var (directory, slot) = (rig[0].Directory, LogEnd.PathIn(rig[0].Directory));
        rig.Write([0]);
        rig.Absence = new(directory, AbsenceKind.Failing);
        rig[0].Dispose();
        rig.Absence = null;
        rig.Disk.Rename(directory, $"{directory}.old");
        var options = TestLog.Small with { Ends = rig.Storage.LogEnds };
        using (var successor = WriteAheadLog.Open(options, rig.Disk, directory, RangeOf(0), TestLog.Incarnation))
        {
            successor.Append(1);
            successor.InstallSnapshot(lsn: 9, epoch: 2, timestamp: 1, "state");
        }

        rig.Turns.Journal.EndLap();

        Assert.Equal(9UL, LogEnd.Decode(rig.Disk.ReadAll(slot), TestLog.Incarnation).Last.Value);
    }

    [Fact]
    public void An_unreadable_slot_of_the_journal_stops_only_a_start_after_a_crash()
    {
        using var rig = new JournalRig();
        var unreadable = new Absence(JournalPath + JournalEnd.Suffix, AbsenceKind.Failing);
        var crashed = rig.Disk.AfterPowerLoss(CrashOutcome.KeepUnsynced);
        rig.Storage.Close();

        var refusal = Assert.Throws<NodeStartException>(() => Start(crashed, () => unreadable));

        Assert.Contains("journal-end may be deleted", refusal.Message, StringComparison.Ordinal);
        Assert.True(Votes(Start(rig.Disk, () => unreadable), 0));
    }

    [Fact]
    public void The_slot_of_the_journal_is_synced_while_a_lap_ends()
    {
        using var rig = new JournalRig();
        var (journal, isSynced) = (rig.Turns.Journal, false);
        rig.Write([0]);
        journal.SyncEnd(); // so the next sync needs no file, and cannot wait for the disk's own lock
        rig.Disk.Faults = operation =>
        {
            if (operation.Kind == DiskOperationKind.SyncFile && operation.Path == SegmentOf(rig[0]))
            {
                var other = new Thread(() => journal.SyncEnd());
                other.Start();
                isSynced = other.Join(TimeSpan.FromSeconds(30));
            }

            return DiskFault.None;
        };

        journal.EndLap();

        Assert.True(isSynced);
    }

    private static string SegmentOf(WriteAheadLog log) => Path.Combine(log.Directory, WalFileNames.Segment(new(1)));

    /// <summary>The owners of other logs than those of strong replicas accept only a short log.</summary>
    private static WriteAheadLog OpenAlone(FaultyFileSystem disk, WriteAheadLog log) =>
        WriteAheadLog.Open(TestLog.Small, disk, log.Directory, RangeOf(0), log.Replica);

    private static void SpoilEnd(FaultyFileSystem disk, string path) =>
        disk.FlipBit(path, disk.ReadAll(path).AsSpan().LastIndexOfAnyExcept((byte)0), 0);

    private static string Verify(FaultyFileSystem disk, int problems)
    {
        using var output = new StringWriter();
        Assert.Equal(problems, WalInspector.Verify(disk, Node, output));
        return output.ToString();
    }
}
