using System.Buffers;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Tests.Replication;
using GrainDb.Engine.Wal;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>What a replica does with the files of runs that come whole in its log.</summary>
public sealed class LoggedFileTests
{
    private ulong _now = 100;

    [Fact]
    public void Files_are_read_from_memory_and_then_copied_as_one_run()
    {
        var replica = new DiskReplica(new());
        foreach (var first in (int[])[100, 0, 50])
            Log(replica, first, 50);
        var (content, bytes) = (replica.Content(), replica.Owner.TableBytes);
        Assert.Equal((150, 0), (content.Count, replica.Replica.Store.Table.Versions));
        Assert.Equal((0, true), (replica.RunPaths.Length, IsLive(replica, 70)));

        replica.Checkpoint();

        Assert.Equal((bytes, 0), (replica.Storage.WrittenBytes, replica.Owner.TableBytes));
        var opened = new DiskReplica(replica.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced));
        Assert.Equal(3, Assert.Single(opened.Owner.Stack!.Layers.Runs).Files.Length);
        Assert.Equal(content, opened.Content());
    }

    [Fact]
    public void A_single_voter_takes_the_same_versions_into_its_table()
    {
        var (usual, alone) = (new DiskReplica(new()), new DiskReplica(new()));
        var record = alone.Log(RangeRecordType.Configuration, 5, _ => { });
        alone.Replica.Configurations.Append(record.Lsn, new([ReplicaTrio.IdOf("node1")], []));

        Log(usual, 0, 100);
        Log(alone, 0, 100);

        Assert.Equal((true, false), (usual.Replica.HasRuns, alone.Replica.HasRuns));
        Assert.Equal(usual.Content(), alone.Content());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_file_may_arrive_at_any_operation_of_a_checkpoint(bool hasRuns)
    {
        for (var point = 0; ; point++)
        {
            var replica = new DiskReplica(new());
            replica.Write(50, RangeRig.Put("a", "row"));
            if (hasRuns)
                Log(replica, 0, 20);
            var late = Append(replica, 20, 20);
            var arrival = replica.Disk.Operations + point;
            replica.Disk.Faults = operation =>
            {
                if (operation.Index == arrival)
                    replica.Acceptor.CommitAndApply(late.Lsn);
                return DiskFault.None;
            };

            replica.Checkpoint();

            if (replica.Replica.AppliedLsn < late.Lsn)
                return;
            var opened = new DiskReplica(replica.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced));
            Assert.Equal((hasRuns ? 41 : 21, false), (opened.Content().Count, opened.Replica.HasDamagedRun));
            Assert.Equal(replica.Content(), opened.Content());
        }
    }

    [Fact]
    public void The_power_may_fail_at_any_operation_of_the_flush()
    {
        for (var point = 0; ; point++)
        {
            var replica = new DiskReplica(new());
            Log(replica, 0, 20);
            Log(replica, 20, 20);
            var expected = replica.Content();
            var failing = replica.Disk.Operations + point;
            replica.Disk.Faults = operation => operation.Index == failing ? DiskFault.Crash : DiskFault.None;

            if (Record.Exception(replica.Checkpoint) is null)
                return;

            Assert.Equal(expected, new DiskReplica(replica.Disk.AfterPowerLoss(CrashOutcome.Random(point))).Content());
        }
    }

    [Fact]
    public void A_full_disk_leaves_the_files_in_memory_until_there_is_room()
    {
        var replica = new DiskReplica(new());
        Log(replica, 0, 100);
        replica.LeaveFree(100);

        Assert.False(replica.TryCheckpoint());
        Assert.Equal((0, 100), (replica.RunPaths.Length, replica.Content().Count));

        replica.LeaveFree(100_000);
        replica.Checkpoint();
        Assert.Equal((0, false), (replica.Owner.TableBytes, replica.Owner.RunFiles!.Room.Measure().IsFull));
    }

    [Fact]
    public void Repeated_files_do_not_pile_up_until_writes_wait()
    {
        var replica = new DiskReplica(new());
        Log(replica, 0, 20);
        replica.Checkpoint();
        for (var count = 0; count <= MergePolicy.MaxRuns; count++)
            Log(replica, 0, 20);
        Assert.True(replica.Replica.HasTooManyRuns);

        replica.Maintain();

        Assert.Equal((false, 20), (replica.Replica.HasTooManyRuns, replica.Content().Count));
    }

    [Fact]
    public void A_split_divides_a_file_that_is_still_in_memory()
    {
        var left = new DiskReplica(new());
        Log(left, 0, 50);
        Log(left, 50, 50);
        left.Split(++_now, Key(30));
        Log(left, 0, 10);

        var right = left.Fill("/right");
        Assert.True(left.Replica.TryFinish(left.Replica.UnfinishedSplit!));

        Assert.Equal((30, 70), (left.Content().Count, right.Content().Count));
    }

    [Fact]
    public void The_replay_of_a_late_file_finds_the_tombstone_although_a_full_disk_wants_it_gone()
    {
        var replica = new DiskReplica(new());
        Log(replica, 0, 1);
        replica.Write(++_now, RangeRig.Delete("k0000"));
        replica.Checkpoint();
        Log(replica, 0, 1);
        replica.Replica.Flush();
        replica.Collect(++_now);
        while (replica.Merge()) { }
        Assert.Empty(replica.Owner.Stack!.Layers.Runs);
        replica.Write(_now += 2, RangeRig.Put("z", "does not fit"));
        replica.LeaveFree(0);

        Assert.False(replica.TryCheckpoint());

        Assert.False(IsLive(new DiskReplica(replica.Disk.AfterProcessKill()), 0));
    }

    [Fact]
    public void A_scan_that_has_found_only_tombstones_does_not_hide_a_later_file()
    {
        var replica = new DiskReplica(new());
        Log(replica, 500, 1);
        replica.Write(++_now, [.. Enumerable.Range(0, 200).Select(key => RangeRig.Delete($"k{key:0000}x"))]);
        replica.Write(++_now, RangeRig.Put("z", "end"));
        Assert.Equal(2, CountLive());

        Log(replica, 0, 100);

        Assert.Equal(102, CountLive());

        int CountLive()
        {
            var rows = new List<MvccRow>();
            replica.Replica.Walk(
                (versions, _) => versions.Scan(new([], null, new(1000), 500, 1 << 20), new RowList(rows))
            );
            return rows.Count;
        }
    }

    private static byte[] Key(int number) => DiskReplica.Bytes($"k{number:0000}");

    private static bool IsLive(DiskReplica replica, int key) =>
        replica.Decide(store => store.Get(Key(key), new(1000))) is not null;

    private void Log(DiskReplica replica, int first, int count) =>
        replica.Acceptor.CommitAndApply(Append(replica, first, count).Lsn);

    /// <summary>All versions have the timestamp 10, which is below those of all records.</summary>
    private WalRecord Append(DiskReplica replica, int first, int count)
    {
        var image = new ArrayBufferWriter<byte>();
        var writer = new RunFileWriter(id: 0, DiskReplica.Sizes, bytes => image.Write(bytes));
        for (var key = first; key < first + count; key++)
            writer.Add(Key(key), new(10), isTombstone: false, expiresAt: default, [0]);
        var file = writer.Finish();
        return replica.Append(RangeRecordType.RunFile, ++_now, to =>
            to.Write(RunImage.Encode(file, image.WrittenSpan))
        );
    }
}
