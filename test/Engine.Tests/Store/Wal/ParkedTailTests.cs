using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using static GrainDb.Engine.Tests.Wal.JournalRig;

namespace GrainDb.Engine.Tests.Wal;

/// <summary>Each log has a tail, and the first one cannot take it.</summary>
public sealed class ParkedTailTests : IDisposable
{
    private const string First = $"{Node}/ranges/1";
    private const string Parked = $"{Node}/tail-1";

    private readonly JournalRig _rig = new();

    public ParkedTailTests() => _rig.Write(All);

    public void Dispose() => _rig.Dispose();

    [Fact]
    public void A_bad_segment_keeps_neither_the_journal_full_nor_another_log_closed()
    {
        _rig.Absence = new(First, AbsenceKind.Failing);

        _rig.Turns.Journal.Empty();
        _rig.Reopen(1);
        var disk = _rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);
        var storage = Start(disk, () => _rig.Absence);

        Assert.Equal(JournalHeader.Bytes, _rig.Disk.ReadAll(JournalPath).Length);
        Assert.True(Votes(storage, 1));
        Assert.Throws<WalIOException>(() => Open(storage, 0));
        _rig.AssertWhole(disk.AfterProcessKill());
        Assert.False(disk.FileExists(Parked));
    }

    [Theory]
    [InlineData(First)]
    [InlineData($"{First}/wal-00000000000000000001.log")]
    public void A_start_keeps_a_tail_until_its_place_is_back(string missing)
    {
        var disk = _rig.Disk.AfterProcessKill();
        disk.Rename(missing, $"{missing}.away");
        var storage = Start(disk);
        Assert.Throws<WalCorruptionException>(() => Open(storage, 0));
        storage.Close();
        Assert.Contains("stay parked", Assert.Single(StoppedJournal.Replay(disk, Node)), StringComparison.Ordinal);

        disk.Rename($"{missing}.away", missing);

        _rig.AssertWhole(disk);
    }

    [Theory, OnlyInCi]
    [InlineData(Node)]
    [InlineData(First)]
    public void A_directory_that_is_away_for_any_calls_of_a_start_loses_nothing(string directory)
    {
        foreach (var calls in (int[])[1, 2, 3, int.MaxValue])
        {
            for (var (at, isMet) = (0, true); isMet; at++)
            {
                var disk = _rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced);
                var away = new Absence(directory, AbsenceKind.NotFound) { AfterCalls = at, ForCalls = calls };
                var failure = Record.Exception(() => Open(Start(disk, () => away), 0));
                Assert.True(
                    failure
                        is null
                            or NodeStartException
                            or IOException
                            or WalCorruptionException { LacksAllFiles: true },
                    $"{failure}"
                );
                _rig.AssertWhole(disk.AfterProcessKill());
                isMet = away.HasBegun;
            }
        }
    }

    /// <summary>The log is truncated afterwards, so a tail that counted again would overwrite a record.</summary>
    [Theory]
    [InlineData(DiskFault.Crash)]
    [InlineData(DiskFault.InputOutput)]
    [InlineData(DiskFault.Full)]
    public void A_fault_at_any_step_of_parking_and_opening_loses_nothing(DiskFault fault)
    {
        for (var (at, isMet) = (0, true); isMet; at++)
        {
            using var rig = new JournalRig();
            rig.Write(All);
            var index = rig.Disk.Operations + at;
            rig.Disk.Faults = operation => operation.Index == index ? fault : DiskFault.None;
            rig.Absence = new(First, AbsenceKind.Failing);
            _ = Record.Exception(rig.Turns.Journal.Empty);
            rig.Absence = null;
            Assert.IsNotType<Xunit.Sdk.EqualException>(Record.Exception(() => rig.Reopen(0)));
            (isMet, rig.Disk.Faults) = (rig.Disk.Operations > index, _ => DiskFault.None);
            if (!rig.Disk.Crashed)
            {
                rig.Reopen(0);
                rig.TruncateLast(0);
                rig.Write([0], epoch: 2);
            }

            rig.AssertWhole(rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced));
            rig.AssertWhole(rig.Disk.AfterPowerLoss(CrashOutcome.KeepUnsynced));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_parked_tail_that_is_lost_costs_only_its_replica_the_vote(bool isDeleted)
    {
        _rig.Absence = new(First, AbsenceKind.Failing);
        _rig.Storage.Close();
        if (isDeleted)
            _rig.Disk.Delete(Parked);
        else
            _rig.Disk.FlipBit(Parked, 100, 0);

        var storage = Start(_rig.Disk);

        Assert.Equal([false, true, true], All.Select(log => Votes(storage, log)));
    }

    [Fact]
    public void A_replica_that_could_not_be_set_aside_keeps_its_tail_and_one_copy_of_it()
    {
        _rig.Absence = new(First, AbsenceKind.NotFound);
        _rig.Storage.Close();
        var storage = Start(_rig.Disk, () => _rig.Absence);
        _rig.Disk.Faults = operation =>
            operation.Path.Contains("manifest", StringComparison.Ordinal) ? DiskFault.InputOutput : DiskFault.None;

        for (var round = 0; round < 2; round++)
            Assert.ThrowsAny<IOException>(() => storage.TrySetAside(RangeOf(0), _rig[0].Replica));

        _rig.Disk.Faults = _ => DiskFault.None;
        Assert.Single(_rig.Disk.ListFiles(Node), name => name.StartsWith("tail-1.aside-", StringComparison.Ordinal));
        _rig.AssertWhole(_rig.Disk.AfterProcessKill());
    }

    [Fact]
    public void A_replica_that_was_away_when_the_journal_was_lost_comes_back_without_its_vote()
    {
        var (disk, away) = (_rig.Disk.AfterProcessKill(), new Absence(First, AbsenceKind.NotFound));
        disk.Delete(JournalPath);

        Start(disk, () => away).Close();

        Assert.False(Votes(Start(disk), 0));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_tail_of_a_deleted_range_leaves_the_disk(bool wasParked)
    {
        _rig.Absence = new(First, AbsenceKind.Failing);
        _rig[0].Dispose();
        if (wasParked)
            _rig.Turns.Journal.EndLap();
        _rig.Absence = null;
        Assert.Equal(wasParked, _rig.Disk.FileExists(Parked));

        _rig.Storage.ForgetRange(RangeOf(0));
        _rig.Turns.Journal.Empty();

        Assert.False(_rig.Disk.FileExists(Parked));
        Assert.Equal(JournalHeader.Bytes, _rig.Disk.ReadAll(JournalPath).Length);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_tail_does_not_spoil_an_older_copy_of_its_log(bool isParked)
    {
        var segment = $"{First}/{WalFileNames.Segment(new(1))}";
        var older = _rig.Disk.ReadAll(segment);
        _rig[0].Spill();
        _rig.Write(All);
        _rig.Absence = new(isParked ? First : Node, AbsenceKind.Failing);
        _rig.Storage.Close();
        DurableFile.Replace(_rig.Disk, segment, older);

        var storage = Start(_rig.Disk);

        Assert.False(Votes(storage, 0));
        Assert.Single(Open(storage, 0).ReadAll());
        Assert.True(_rig.Disk.FileExists($"{Parked}.aside-{_rig[0].Replica:N}"));
    }

    [Fact]
    public void A_tail_that_is_set_aside_replaces_no_earlier_one()
    {
        var tails = new Tails(_rig.Disk, Node, manifest: null!, new(), NullLogger.Instance);

        foreach (var content in new byte[] { 1, 2, 3 })
        {
            DurableFile.Replace(_rig.Disk, Parked, [content]);
            tails.KeepCopy(RangeOf(0), _rig[0].Replica);
        }

        Assert.Equal(3, _rig.Disk.ListFiles(Node).Count(name => name.Contains(".aside-", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_node_that_has_started_before_its_volume_was_mounted_leaves_that_alone()
    {
        var disk = _rig.Disk.AfterProcessKill();
        Absence? away = new(Node, AbsenceKind.MountPoint);
        var early = Start(disk, () => away);
        early.CreateJournal();
        early.Journal.Start(salt: 2);

        away = null;

        Assert.Throws<WalIOException>(() => early.ForgetRange(RangeOf(0)));
        early.Close();
        _rig.AssertWhole(disk);
    }

    [Fact]
    public void A_start_puts_nothing_in_the_place_of_all_ranges()
    {
        var disk = _rig.Disk.AfterProcessKill();
        disk.Rename($"{Node}/ranges", $"{Node}/away");

        Assert.Throws<NodeStartException>(() => Start(disk));

        Assert.False(disk.DirectoryExists($"{Node}/ranges"));
    }

    [Fact]
    public void No_replica_counts_as_lost_while_the_whole_volume_is_away()
    {
        _rig[0].Dispose();
        _rig.Turns.Journal.Empty();

        _rig.Absence = new(Node, AbsenceKind.MountPoint);

        Assert.Throws<WalIOException>(() => Open(_rig.Storage, 0));
    }
}
