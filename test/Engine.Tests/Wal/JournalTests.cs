using System.Buffers;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Simulation;
using GrainDb.Simulation.Disks;
using Xunit;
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
        rig => rig.TruncateLast(0),
        rig => rig.Write(All, epoch: 2),
        .. Turns(2),
        rig => rig.Turns.Journal.EndLap(),
        .. Turns(2),
        rig => rig.Write([1], records: 8),
        rig => rig.Reopen(2),
        .. Turns(3),
        rig => rig.Turns.Journal.Start(salt: 2),
        .. Turns(9),
        rig => rig[0].WriteCheckpoint(3, "state"),
        rig => rig.Turns.Journal.Empty(),
    ];

    public static TheoryData<string> Errors => [.. DeliberateErrors.NamesIn(typeof(JournalFaults))];

    [Fact]
    public void A_turn_costs_one_write_and_one_flush_and_readers_see_its_records()
    {
        using var rig = new JournalRig();
        var before = rig.Disk.Operations;

        rig.Write(All, records: 3);

        Assert.All(All, log => Assert.Equal(4, rig.AssertWhole(log, rig[log]).Count));
        var bytes = new ArrayBufferWriter<byte>();
        rig[0].ReadEncoded(new(3), maxBytes: 1, bytes, out var last);
        Assert.Equal(
            (3UL, TestLog.EntryAt(3, 1)),
            (last.Value, Entry.Of(WalRecordCodec.Enumerate(bytes.WrittenMemory).Single()))
        );
        Assert.Equal(2, rig.Disk.Operations - before);
    }

    [Fact]
    public void A_power_cut_at_any_operation_loses_nothing() => Assert.InRange(CutPowerEverywhere(), 100, 1000);

    [Theory]
    [MemberData(nameof(Errors))]
    public void Power_cuts_notice_an_error(string error)
    {
        using var made = DeliberateErrors.Make(typeof(JournalFaults), error);

        Assert.True(Record.Exception(() => CutPowerEverywhere()) is Xunit.Sdk.EqualException or WalCorruptionException);
    }

    /// <summary>The first process is killed, so the replay also meets bytes that only the system's cache has.</summary>
    [Fact]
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
                isCut = Record.Exception(() => Replay(disk)) is SimulatedCrashException;
                rig.AssertWhole(disk.AfterPowerLoss(CrashOutcome.Random(cuts)));
            }
        }

        Assert.True(cuts > 150, $"{cuts}");
    }

    [Fact]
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
        var disk = rig.Disk.AfterProcessKill();

        disk.FlipBit(JournalPath, disk.ReadAll(JournalPath).AsSpan().LastIndexOfAnyExcept((byte)0), 0);

        Assert.Single(Assert.Single(JournalReader.ReadTails(disk, JournalPath)).Batches);
        rig.AssertWhole(disk);
    }

    [Fact]
    public void A_log_that_cannot_spill_keeps_no_other_from_opening()
    {
        using var rig = new JournalRig();
        rig.Write(All);
        rig.Disk.Faults = operation =>
            operation.Path.StartsWith(rig[0].Directory, StringComparison.Ordinal)
                ? DiskFault.InputOutput
                : DiskFault.None;

        Assert.Throws<WalBrokenException>(rig.Turns.Journal.Empty);
        rig.Reopen(1);

        rig.AssertWhole(rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced));
    }

    [Fact]
    public void Spills_and_replays_need_no_room()
    {
        using var rig = new JournalRig();
        rig.Write(All);
        var crashed = rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);
        crashed.CapacityBytes = rig.Disk.CapacityBytes = rig.Disk.UsedBytes;

        rig.Turns.Journal.EndLap();

        Assert.Empty(JournalReader.ReadTails(rig.Disk, JournalPath));
        rig.AssertWhole(crashed);
    }

    [Fact]
    public void A_replay_does_not_write_into_the_log_that_follows_a_snapshot()
    {
        using var rig = new JournalRig();
        rig.Write(All);

        rig[0].InstallSnapshot(lsn: 1, epoch: 2, timestamp: 1, "state");

        Assert.Equal([2, 3], JournalReader.ReadTails(rig.Disk, JournalPath).Select(tail => tail.Place.Range.Value));
    }

    [Fact]
    public void A_log_that_has_lost_the_segment_of_its_tail_does_not_vote_and_a_removed_one_is_ignored()
    {
        using var rig = new JournalRig();
        rig.Write(All);
        var disk = rig.Disk.AfterProcessKill();
        foreach (var log in All[..2])
            disk.Delete($"{rig[log].Directory}/{WalFileNames.Segment(new(1))}");
        ReplicaManifest.Load(disk, Node).Forget(new(2));

        Replay(disk);

        Assert.Equal([false, true, true], All.Select(log => Votes(disk, log)));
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
        Assert.Equal(1, WalInspector.Verify(disk, Node, output, _ => [], needsJournal: _ => true));

        Replay(disk);

        Assert.Equal([false, true, false], All.Select(log => Votes(disk, log)));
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
