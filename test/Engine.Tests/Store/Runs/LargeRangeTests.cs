using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Tests.Replication;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>A range that grows writes each version about once: it flushes, and its merges keep files.</summary>
public sealed class LargeRangeTests
{
    private const string Secret = "a secret that no block repeats";

    private static readonly RunSizes Sizes = new()
    {
        BlockBytes = 512,
        SectionBytes = 2048,
        FileBytes = 8000,
        WholeCheckpointBytes = 16_000,
    };

    private readonly DiskReplica _replica = new(new(), sizes: Sizes);
    private ulong _now = 10;

    private RunFile[] Files => [.. _replica.Owner.Stack!.Layers.Runs.SelectMany(run => run.Files)];

    [Fact]
    public void A_checkpoint_flushes_once_the_range_is_large_and_a_restart_then_loads_no_version()
    {
        Put(0, 100);
        _replica.Checkpoint();
        Assert.False(_replica.Replica.HasRuns);

        Put(100, 100);
        _replica.Checkpoint();

        var opened = new DiskReplica(_replica.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced));
        Assert.Equal((200, 0), (opened.Content().Count, opened.Owner.TableBytes));
    }

    [Fact]
    public void Old_versions_do_not_make_a_range_large()
    {
        for (var round = 0; round < 12; round++)
            Put(0, 100);

        _replica.Checkpoint();

        Assert.False(_replica.Replica.HasRuns);
    }

    [Fact]
    public void A_large_whole_checkpoint_becomes_runs_without_further_writes_wherever_the_power_fails()
    {
        for (var point = 0; ; point++)
        {
            var earlier = new DiskReplica(new()); // its checkpoints stay whole, like those of 0.7.0
            earlier.Write(10, [.. Enumerable.Range(0, 200).Select(key => RangeRig.Put(Key(key), new('.', 100)))]);
            earlier.Checkpoint();
            var replica = new DiskReplica(earlier.Disk.AfterProcessKill(), sizes: Sizes);
            Assert.True(replica.Replica.ShouldCheckpoint());
            var failing = replica.Disk.Operations + point;
            replica.Disk.Faults = operation => operation.Index == failing ? DiskFault.Crash : DiskFault.None;

            _ = Record.Exception(replica.Checkpoint);

            var opened = new DiskReplica(replica.Disk.AfterPowerLoss(CrashOutcome.Random(point)), sizes: Sizes);
            Assert.Equal((200, false), (opened.Content().Count, opened.Replica.HasDamagedRun));
            if (replica.Disk.Operations > failing)
                continue;
            Assert.Equal((true, false), (opened.Replica.HasRuns, opened.Replica.ShouldCheckpoint()));
            return;
        }
    }

    [Fact]
    public void A_single_voter_keeps_whole_checkpoints()
    {
        var alone = new RangeConfiguration([ReplicaTrio.IdOf("node1")], []);
        var record = _replica.Log(RangeRecordType.Configuration, 5, _ => { });
        _replica.Replica.Configurations.Append(record.Lsn, alone);
        Put(0, 200);

        _replica.Checkpoint();

        Assert.Equal(
            (false, _replica.Replica.AppliedLsn),
            (_replica.Replica.HasRuns, _replica.Replica.Log.CheckpointLsn)
        );
    }

    [Fact]
    public void A_single_voter_keeps_them_during_a_move_but_not_once_its_other_voters_stay()
    {
        Configure(new([ReplicaTrio.IdOf("node1")], []));
        Put(0, 200);
        _replica.Checkpoint();

        Configure(ReplicaTrio.Configuration);
        Assert.False(_replica.Replica.ShouldCheckpoint());

        _replica.Checkpoint();
        Assert.Equal((false, true), (_replica.Replica.HasRuns, _replica.Replica.ShouldCheckpoint()));

        void Configure(RangeConfiguration voters) =>
            _replica.Replica.Configurations.Append(
                _replica.Log(RangeRecordType.Configuration, ++_now, _ => { }).Lsn,
                voters
            );
    }

    [Fact]
    public void A_disk_with_room_only_for_a_whole_checkpoint_gets_that()
    {
        Put(0, 200);
        _replica.LeaveFree(10_000);

        _replica.Checkpoint();

        Assert.Equal(
            (false, _replica.Replica.AppliedLsn),
            (_replica.Replica.HasRuns, _replica.Replica.Log.CheckpointLsn)
        );
    }

    [Fact]
    public void A_merge_of_ascending_keys_writes_nothing()
    {
        FlushEach(0, 100, 200, 300);
        var (written, content) = (_replica.Storage.WrittenBytes, _replica.Content());

        Assert.True(_replica.Merge());
        _replica.Checkpoint();

        Assert.Equal((1, written), (_replica.Owner.Stack!.Layers.Runs.Length, _replica.Storage.WrittenBytes));
        Assert.Equal(content, new DiskReplica(_replica.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced)).Content());
    }

    [Fact]
    public void A_merge_writes_only_the_files_that_overlap()
    {
        FlushEach(0, 1000, 1020, 2000);
        var (before, content) = (Files, _replica.Content());

        Assert.True(_replica.Merge());

        Assert.Equal([Key(0), Key(2000)], Files.Intersect(before).Select(file => Text(file.FirstKey)));
        Assert.Equal(content, _replica.Content());
    }

    [Fact]
    public void Small_files_are_joined()
    {
        for (var key = 0; key < 4; key++)
        {
            Put(key, 1);
            _replica.Replica.Flush();
        }

        Assert.True(_replica.Merge());

        Assert.Equal(4, Assert.Single(Files).Versions);
    }

    [Fact]
    public void A_tombstone_that_goes_takes_its_value_from_a_file_that_ends_with_the_key()
    {
        FlushEach(0, 1000, 2000);
        _replica.Write(++_now, RangeRig.Delete(Key(49)));
        Put(50, 50);
        _replica.Collect(++_now);
        _replica.Replica.Flush();

        using (var merge = _replica.Owner.BeginMerge(looksForGarbage: false)!)
            Assert.True(merge.Run(progress: null));

        Assert.Null(_replica.Decide(store => store.Get(DiskReplica.Bytes(Key(49)), new(_now))));
        Assert.Equal(199, Files.Sum(file => file.Versions));
    }

    [Fact]
    public void An_erasure_finds_the_garbage_of_a_kept_file()
    {
        _replica.Write(++_now, RangeRig.Put(Key(7), Secret));
        FlushEach(0, 100, 200, 300);
        _replica.Collect(++_now);
        _replica.Maintain();
        Assert.Equal((1, true), (_replica.Owner.Stack!.Layers.Runs.Length, HasSecret()));

        _replica.Collect(++_now, erases: true);
        _replica.Maintain();

        Assert.Equal((false, 200), (HasSecret(), _replica.Content().Count));

        bool HasSecret() =>
            Array.Exists(_replica.RunPaths, path =>
                _replica.Disk.ReadAll(path).AsSpan().IndexOf(DiskReplica.Bytes(Secret)) >= 0
            );
    }

    private static string Key(int number) => $"k{number:0000}";

    private static string Text(byte[] key) => System.Text.Encoding.UTF8.GetString(key);

    /// <summary>One run of one file for each first key.</summary>
    private void FlushEach(params int[] firstKeys)
    {
        foreach (var first in firstKeys)
        {
            Put(first, 50);
            _replica.Replica.Flush();
        }
    }

    private void Put(int first, int count) =>
        _replica.Write(
            ++_now,
            [.. Enumerable.Range(first, count).Select(key => RangeRig.Put(Key(key), $"{key}".PadRight(100, '.')))]
        );
}
