using System.Buffers;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Simulation;
using GrainDb.Simulation.Disks;
using static GrainDb.Engine.Tests.Wal.JournalRig;

namespace GrainDb.Engine.Tests.Wal;

public sealed class JournalTests
{
    /// <summary>
    /// Laps that fill and that end by time, full tails and segments, a large batch, a truncation, a new epoch, and an
    /// erasure.
    /// </summary>
    private static readonly Action<JournalRig>[] Script =
    [
        .. Turns(12),
        rig => rig.Turns.Journal.EndLap(),
        .. Turns(1),
        rig => rig.SyncSlots(),
        rig => rig.TruncateLast(0),
        rig => rig.Write(All, epoch: 2),
        .. Turns(2),
        rig => rig.Turns.Journal.EndLap(),
        .. Turns(2),
        rig => rig.Write([1], records: 8),
        rig => rig.Reopen(2),
        .. Turns(3),
        rig => rig.SyncSlots(),
        rig => rig.Turns.Journal.Start(salt: 2),
        .. Turns(9),
        rig => rig[0].WriteCheckpoint(3, "state"),
        rig => rig.Turns.Journal.Empty(),
    ];

    public static TheoryData<string> Errors =>
        [
            .. DeliberateErrors
                .NamesIn(typeof(JournalFaults))
                .Except([
                    nameof(JournalFaults.DropUnseenTail),
                    nameof(JournalFaults.SlotBeforeFlush),
                    nameof(JournalFaults.TrustShortSegment),
                ]),
        ];

    [Fact]
    public void A_turn_costs_one_flush_and_readers_see_its_records()
    {
        using var rig = new JournalRig();
        List<(DiskOperationKind, string)> operations = [];
        rig.Disk.Faults = operation =>
        {
            operations.Add((operation.Kind, operation.Path.Replace('\\', '/')));
            return DiskFault.None;
        };

        rig.Write(All, records: 3);

        Assert.All(All, log => Assert.Equal(4, rig.AssertWhole(log, rig[log]).Count));
        var bytes = new ArrayBufferWriter<byte>();
        rig[0].ReadEncoded(new(3), maxBytes: 1, bytes, out var last);
        Assert.Equal(
            (3UL, TestLog.EntryAt(3, 1)),
            (last.Value, Entry.Of(WalRecordCodec.Enumerate(bytes.WrittenMemory).Single()))
        );
        Assert.Equal(
            [
                (DiskOperationKind.Write, JournalPath),
                (DiskOperationKind.SyncFile, JournalPath),
                (DiskOperationKind.Write, JournalPath + JournalEnd.Suffix),
            ],
            operations
        );
    }

    [Fact, OnlyInCi]
    public void A_power_cut_at_any_operation_loses_nothing() => Assert.InRange(CutPowerEverywhere(), 100, 1000);

    [Theory]
    [MemberData(nameof(Errors))]
    public void Power_cuts_notice_an_error(string error)
    {
        using var made = DeliberateErrors.Make(typeof(JournalFaults), error);

        Assert.True(Record.Exception(() => CutPowerEverywhere()) is Xunit.Sdk.EqualException or WalCorruptionException);
    }

    [Fact]
    public void Power_cuts_notice_a_slot_that_is_raised_before_its_flush()
    {
        using var made = DeliberateErrors.Make(typeof(JournalFaults), nameof(JournalFaults.SlotBeforeFlush));

        Assert.Throws<Xunit.Sdk.TrueException>(() => CutPowerEverywhere()); // a vote is gone
    }

    [Fact]
    public void After_a_power_cut_at_any_operation_no_spoiled_block_before_a_last_flush_loses_a_write_silently() =>
        Assert.InRange(SpoilAfterPowerCuts(), 100, int.MaxValue);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_a_kill_or_a_round_of_the_upkeep_no_spoiled_block_at_all_loses_a_write_silently(bool cutsPower) =>
        Assert.InRange(SpoilAfterEachStep(cutsPower), 30, int.MaxValue);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Spoiled_blocks_notice_a_log_that_is_trusted_although_it_is_short(bool cutsPower)
    {
        using var made = DeliberateErrors.Make(typeof(JournalFaults), nameof(JournalFaults.TrustShortSegment));

        Assert.Throws<Xunit.Sdk.EqualException>(() => SpoilAfterEachStep(cutsPower));
    }

    /// <summary>The first process is killed, so the replay also meets bytes that only the system's cache has.</summary>
    [Fact, OnlyInCi]
    public void A_power_cut_in_the_middle_of_a_replay_loses_nothing()
    {
        var cuts = 0;
        for (var first = 1; first < 60; first += 3)
        {
            for (var (second, isCut) = (0, true); isCut; second++, cuts++)
            {
                using var rig = Run(first, DiskFault.Crash, out _);
                var disk = rig.Disk.AfterProcessKill();
                disk.Faults = operation => operation.Index == second ? DiskFault.Crash : DiskFault.None;
                isCut = Record.Exception(() => Start(disk)) is SimulatedCrashException;
                rig.AssertWhole(disk.AfterPowerLoss(CrashOutcome.Random(cuts)));
            }
        }

        Assert.True(cuts > 150, $"{cuts}");
    }

    [Fact, OnlyInCi]
    public void After_any_failed_operation_the_logs_open_again_and_lose_nothing()
    {
        for (var (at, isMet) = (0, true); isMet; at++)
        {
            using var rig = Run(at, DiskFault.InputOutput, out isMet);
            rig.AssertWhole(rig.Disk.AfterPowerLoss(CrashOutcome.Random(at)));
            Array.ForEach(All, rig.Reopen);
            rig.Turns.Journal.Start(salt: 3);
            rig.Write(All);
            rig.Write(All);
            rig.AssertWhole(rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced));
        }
    }

    [Fact]
    public void Damage_to_the_last_frame_costs_nothing_that_was_spilled()
    {
        using var rig = new JournalRig();
        rig.Write([0]);
        rig.Write([0]);
        rig[0].Spill();
        var disk = rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced); // the slots lag, so it looks like a torn flush

        disk.FlipBit(JournalPath, disk.ReadAll(JournalPath).AsSpan().LastIndexOfAnyExcept((byte)0), 0);

        Assert.Single(Assert.Single(JournalReader.Read(disk, JournalPath).Tails).Batches);
        rig.AssertWhole(disk);
    }

    [Fact]
    public void Spills_and_replays_need_no_room()
    {
        using var rig = new JournalRig();
        rig.Write(All);
        var crashed = rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);
        crashed.CapacityBytes = rig.Disk.CapacityBytes = rig.Disk.UsedBytes;

        rig.Turns.Journal.EndLap();

        Assert.Empty(JournalReader.Read(rig.Disk, JournalPath).Tails);
        rig.AssertWhole(crashed);
    }

    [Fact]
    public void A_replay_does_not_write_into_the_log_that_follows_a_snapshot()
    {
        using var rig = new JournalRig();
        rig.Write(All);

        rig[0].InstallSnapshot(lsn: 1, epoch: 2, timestamp: 1, "state");

        Assert.Equal([2, 3], JournalReader.Read(rig.Disk, JournalPath).Tails.Select(tail => tail.Place.Range.Value));
    }

    [Fact]
    public void A_journal_that_the_manifest_does_not_name_is_replayed()
    {
        using var rig = new JournalRig();
        rig.Write(All);
        var (disk, manifest) = (rig.Disk.AfterProcessKill(), $"{Node}/manifest.json");

        disk.FlipBit(manifest, disk.ReadAll(manifest).AsSpan().IndexOf("hasJournal"u8), 0);

        rig.AssertWhole(disk);
    }

    [Fact]
    public void A_node_without_its_manifest_does_not_start_and_keeps_its_journal()
    {
        using var rig = new JournalRig();
        rig.Write(All);
        var disk = rig.Disk.AfterProcessKill();
        disk.Rename($"{Node}/manifest.json", $"{Node}/away");

        Assert.Contains(
            "Put it back",
            Assert.Throws<NodeStartException>(() => Start(disk)).Message,
            StringComparison.Ordinal
        );

        disk.Rename($"{Node}/away", $"{Node}/manifest.json");
        rig.AssertWhole(disk);
    }

    [Fact]
    public void The_frames_before_damage_are_replayed()
    {
        using var rig = new JournalRig();
        rig.Write(All);
        rig.Write(All);
        var damaged = EndOfJournal(rig) + FrameHeader.Bytes;
        rig.Write(All);
        rig.Write(All);
        var disk = rig.Disk.AfterProcessKill();
        disk.FlipBit(JournalPath, damaged, 0);

        var storage = Start(disk);

        Assert.DoesNotContain(All, log => Votes(storage, log));
        Assert.All(All, log => Assert.Equal(TestLog.Entries(1, 3, 1), Open(storage, log).ReadAll()));
    }

    [Fact]
    public void A_tail_whose_mark_is_damaged_overwrites_nothing()
    {
        using var rig = new JournalRig();
        rig.Write([0]);
        var mark = EndOfJournal(rig) + FrameHeader.Bytes;
        rig.TruncateLast(0);
        rig.Write([0], epoch: 2);
        rig.Write([1]);
        var disk = rig.Disk.AfterProcessKill();

        disk.FlipBit(JournalPath, mark, 0);

        Assert.Single(JournalReader.Read(disk, JournalPath).Tails, tail => tail.Place.Range == RangeOf(0));
        rig.AssertWhole(0, Open(Start(disk), 0));
    }

    [Fact]
    public void The_directory_of_a_range_is_whole_only_after_an_offline_replay()
    {
        using var rig = new JournalRig();
        using var output = new StringWriter();
        rig.Write([0], records: 3);
        var disk = rig.Disk.AfterProcessKill();
        Assert.Equal(1, WalInspector.Verify(disk, rig[0].Directory, output));
        Assert.Contains("lacks its last 3 records", output.ToString(), StringComparison.Ordinal);
        Assert.Throws<DirectoryLockedException>(() => StoppedJournal.Replay(rig.Disk, Node));

        Assert.Empty(StoppedJournal.Replay(disk, Node));

        Assert.Equal(0, WalInspector.Verify(disk, rig[0].Directory, output));
        using var alone = WriteAheadLog.Open(TestLog.Small, disk, rig[0].Directory, RangeOf(0), rig[0].Replica);
        rig.AssertWhole(0, alone);
    }

    [Theory, OnlyInCi]
    [InlineData(Node, AbsenceKind.NotFound)]
    [InlineData(Node, AbsenceKind.Failing)]
    [InlineData(Node, AbsenceKind.MountPoint)]
    [InlineData($"{Node}/ranges", AbsenceKind.NotFound)]
    [InlineData($"{Node}/ranges/1", AbsenceKind.NotFound)]
    public void A_directory_that_goes_away_at_any_call_loses_nothing(string directory, AbsenceKind kind) =>
        Assert.InRange(TakeAwayEverywhere(directory, kind), 200, 2000);

    [Fact]
    public void An_absence_notices_a_tail_that_is_dropped_because_its_segment_is_not_seen()
    {
        using var made = DeliberateErrors.Make(typeof(JournalFaults), nameof(JournalFaults.DropUnseenTail));

        Assert.Throws<Xunit.Sdk.EqualException>(() => TakeAwayEverywhere(Node, AbsenceKind.NotFound));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(JournalHeader.StateOffset)]
    [InlineData(17)]
    [InlineData(JournalHeader.Bytes + 9)]
    [InlineData(JournalHeader.Bytes + 100)]
    public void Without_a_sound_journal_only_closed_logs_keep_their_votes(int? flipped)
    {
        using var rig = new JournalRig();
        rig.Write(All);
        rig.Write(All);
        rig[1].Dispose();
        var (disk, output) = (rig.Disk.AfterProcessKill(), new StringWriter());
        if (flipped is { } offset)
            disk.FlipBit(JournalPath, offset, 0);
        else
            disk.Delete(JournalPath);
        Assert.Equal(
            1,
            WalInspector.Run(disk, Node, output, details: false, _ => [], node => StoppedJournal.Expect(disk, node))
        );

        var storage = Start(disk);

        Assert.Equal([false, true, false], All.Select(log => Votes(storage, log)));
        Assert.Equal(flipped is not null, disk.FileExists($"{JournalPath}.damaged"));
    }

    [Fact]
    public void The_inspector_prints_the_records_that_only_the_journal_has()
    {
        using var rig = new JournalRig();
        using var output = new StringWriter();
        rig.Write([2]);

        WalInspector.Inspect(rig.Disk, Node, output);

        Assert.Matches(@"tail of range 3 .*\s+record lsn 2 epoch 1", output.ToString());
    }

    [Fact]
    public void An_erasure_removes_spilled_records_from_the_journal()
    {
        using var rig = new JournalRig();
        rig.Write(All);
        rig[0].AskToShrink();
        rig[0].WriteCheckpoint(2, "state");

        rig[0].Trim(0, new(3), pace: null, TestContext.Current.CancellationToken);

        Assert.Equal(JournalHeader.Bytes, rig.Disk.ReadAll(JournalPath).Length);
    }

    private static IEnumerable<Action<JournalRig>> Turns(int count) =>
        Enumerable.Repeat<Action<JournalRig>>(rig => rig.Write(All), count);

    private static int EndOfJournal(JournalRig rig) =>
        rig.Disk.ReadAll(JournalPath).AsSpan().LastIndexOfAnyExcept((byte)0);

    /// <summary>Meanwhile the node closes its logs, tries to open them, and tries to start its journal anew.</summary>
    /// <returns>The number of calls.</returns>
    private static int TakeAwayEverywhere(string directory, AbsenceKind kind)
    {
        for (var at = 0; ; at += Effort.Of(7, 1))
        {
            var away = new Absence(directory, kind) { AfterCalls = at, EndsHandles = true };
            using var rig = new JournalRig { Absence = away };
            foreach (var step in Script.TakeWhile(_ => !away.HasBegun))
                Try(() => step(rig));
            if (!away.HasBegun)
                return at;
            Array.ForEach(All, log => Try(() => rig.Reopen(log)));
            Try(() => rig.Turns.Journal.Start(salt: 3));
            rig.AssertWhole(rig.Disk.AfterPowerLoss(CrashOutcome.Random(at)));

            rig.Absence = null;
            rig.Turns.Journal.Empty();
            Array.ForEach(All, rig.Reopen);
            rig.Turns.Journal.Start(salt: 4);
            rig.Write(All);
            rig.Write(All);
            rig.AssertWhole(rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced));
        }

        static void Try(Action step)
        {
            var failure = Record.Exception(step);
            Assert.True(
                failure is null or IOException or WalBrokenException or WalCorruptionException { LacksAllFiles: true },
                $"{failure}"
            );
        }
    }

    /// <returns>How many votes that has cost.</returns>
    private static int SpoilAfterPowerCuts()
    {
        var votes = 0;
        for (var (at, isMet) = (0, true); isMet; at += Effort.Of(13, 1))
        {
            using var rig = Run(at, DiskFault.Crash, out isMet);
            votes += SpoilEachBlock(rig, rig.Disk.AfterPowerLoss(CrashOutcome.Random(at)), sparesLastFlushes: true);
        }

        return votes;
    }

    /// <returns>How many votes that has cost.</returns>
    private static int SpoilAfterEachStep(bool cutsPower)
    {
        using var rig = new JournalRig();
        var votes = 0;
        foreach (var (index, step) in Script.Index())
        {
            step(rig);
            if (index % Effort.Of(4, 1) != 0)
                continue;
            if (cutsPower)
                rig.SyncSlots();
            var left = rig.Disk.AfterPowerLoss(cutsPower ? CrashOutcome.LoseUnsynced : CrashOutcome.KeepUnsynced);
            votes += SpoilEachBlock(rig, left, sparesLastFlushes: false);
        }

        return votes;
    }

    /// <summary>For each block of the journal and the logs, starts on a copy with that block zeroed.</summary>
    private static int SpoilEachBlock(JournalRig rig, FaultyFileSystem disk, bool sparesLastFlushes)
    {
        const int BlockBytes = 512;
        var votes = 0;
        var paths = All.Select(log => rig[log].Directory)
            .SelectMany(disk.ListFiles, Path.Combine)
            .Where(path => Effort.Of(0, 1) == 1 || !path.Contains("hard-state", StringComparison.Ordinal))
            .Concat([JournalPath, JournalPath + JournalEnd.Suffix]);
        foreach (var path in paths)
        {
            var bytes = disk.ReadAll(path);
            for (var start = 0; start < bytes.Length; start += BlockBytes)
            {
                var end = Math.Min(start + BlockBytes, bytes.Length);
                if (
                    !bytes.AsSpan(start..end).ContainsAnyExcept((byte)0)
                    || (sparesLastFlushes && disk.LastFlushOf(path).Touches(start, end))
                )
                    continue;
                var spoiled = disk.AfterPowerLoss(CrashOutcome.KeepUnsynced);
                spoiled.Zero(path, start, end);
                votes += rig.AssertWholeOrWithoutVote(spoiled);
            }
        }

        return votes;
    }

    /// <returns>The number of crash points.</returns>
    private static int CutPowerEverywhere()
    {
        var at = 0;
        for (var isMet = true; isMet; at++)
        {
            using var rig = Run(at, DiskFault.Crash, out isMet);
            foreach (
                var outcome in (CrashOutcome[])
                    [CrashOutcome.LoseUnsynced, CrashOutcome.KeepUnsynced, CrashOutcome.Random(at)]
            )
                rig.AssertWhole(rig.Disk.AfterPowerLoss(outcome));
        }

        return at;
    }

    /// <summary>Runs the script up to the step in which an operation fails.</summary>
    private static JournalRig Run(int at, DiskFault fault, out bool isMet)
    {
        var rig = new JournalRig();
        var index = rig.Disk.Operations + at;
        rig.Disk.Faults = operation => operation.Index == index ? fault : DiskFault.None;
        foreach (var step in Script.TakeWhile(_ => rig.Disk.Operations <= index))
        {
            try
            {
                step(rig);
            }
            catch (Exception exception)
                when (rig.Disk.Operations > index
                    && exception is IOException or WalBrokenException or SimulatedCrashException
                )
            {
                break;
            }
        }

        (isMet, rig.Disk.Faults) = (rig.Disk.Operations > index, _ => DiskFault.None);
        return rig;
    }
}
