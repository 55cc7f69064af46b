using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>When garbage leaves the disk, and what room that needs.</summary>
public sealed class GarbageTests
{
    private const int FileBytes = 64 << 10;
    private const string Secret = "a secret that no block repeats";

    private static readonly RunSizes Sizes = new()
    {
        BlockBytes = 1 << 10,
        SectionBytes = 8 << 10,
        FileBytes = FileBytes,
    };

    [Fact]
    public void Expired_runs_and_tables_leave_a_disk_on_which_no_run_fits()
    {
        var replica = New(budget: 200_000);
        Put(replica, 10, "a", 200, Noise, expiresAt: 50);
        replica.Storage.Relieve();
        replica.Checkpoint();
        Put(replica, 20, "b", 600, Noise, expiresAt: 50);
        replica.Collect(40);
        replica.Collect(50);
        replica.LeaveFree(0);
        var written = replica.Storage.WrittenBytes;

        replica.Maintain();

        Assert.Equal(
            (written, MemoryLevel.Ample),
            (replica.Storage.WrittenBytes, replica.Replica.Options.Memory.Level)
        );
        Assert.InRange(replica.Disk.UsedBytes, 0, 30_000);
    }

    [Fact]
    public void A_node_that_cannot_flush_names_the_disk_and_keeps_the_room_from_its_logs()
    {
        var replica = New(budget: 200_000);
        Put(replica, 10, "a", 200, Noise);
        replica.LeaveFree(300_000);

        replica.Storage.Relieve();

        Assert.Contains("disk full: /range", replica.Replica.Options.Memory.FullReason, StringComparison.Ordinal);
        Assert.True(replica.Owner.RunFiles!.Room.Measure().IsFull);
        Assert.Throws<DiskFullException>(() => Put(replica, 20, "b", 10, Noise));
        Assert.Equal(0, replica.Storage.WrittenBytes);

        replica.LeaveFree(500_000);
        replica.Storage.Relieve();
        Assert.Null(replica.Replica.Options.Memory.FullReason);
    }

    [Fact]
    public void A_flush_needs_only_the_room_of_its_compressed_result()
    {
        var replica = New();
        Put(replica, 10, "a", 200, Text);
        replica.LeaveFree(FileBytes + 30_000);

        replica.Replica.Flush();

        Assert.Equal(0, replica.Owner.TableBytes);
    }

    [Fact]
    public void Only_the_flush_of_a_checkpoint_takes_the_reserve_and_it_gives_the_log_back_for_it()
    {
        var replica = New();
        Put(replica, 10, "a", 100, Noise);
        replica.Replica.Flush();
        replica.Replica.Log.AskToShrink();
        replica.Checkpoint();
        Put(replica, 20, "b", 20, Noise);
        replica.LeaveFree(FileBytes);
        var used = replica.Disk.UsedBytes;

        Assert.Throws<DiskFullException>(replica.Replica.Flush);
        replica.Checkpoint();

        Assert.Equal(0, replica.Owner.TableBytes);
        Assert.InRange(replica.Disk.UsedBytes, 0, used + 8192);
    }

    [Fact]
    public void Deleted_runs_make_room_for_a_flush_that_did_not_fit()
    {
        var replica = DeletedUnderLargeTable();

        Assert.False(replica.TryCheckpoint());

        replica.Maintain();

        replica.Checkpoint();
        Assert.Equal((0, 100), (replica.Owner.TableBytes, replica.Content().Count));
        Assert.InRange(replica.Disk.UsedBytes, 200_000, 450_000);
    }

    [Fact, OnlyInCi]
    public void A_checkpoint_without_a_flush_may_fail_at_any_operation()
    {
        var expected = DeletedUnderLargeTable().Content();
        for (var point = 0; ; point++)
        {
            var replica = DeletedUnderLargeTable();
            replica.Merge();
            var failing = replica.Disk.Operations + point;
            replica.Disk.Faults = operation => operation.Index == failing ? DiskFault.Crash : DiskFault.None;
            Assert.NotNull(Record.Exception(replica.Checkpoint));

            var disk = replica.Disk.AfterPowerLoss(CrashOutcome.Random(point));
            Assert.Equal(expected, new DiskReplica(disk).Content());
            if (replica.Disk.Operations > failing)
                continue;
            Assert.Empty(replica.RunPaths);
            return;
        }
    }

    [Fact]
    public void A_replay_behind_a_checkpoint_whose_runs_are_all_gone_loses_nothing_to_collection()
    {
        var replica = DeletedUnderLargeTable();
        replica.Merge();
        Assert.False(replica.TryCheckpoint());
        Assert.Empty(replica.RunPaths);

        var opened = new DiskReplica(replica.Disk.AfterProcessKill(), replays: false);
        while (opened.Replica.AppliedLsn < opened.Replica.Log.LastLsn)
        {
            opened.Replica.CollectGarbageSlice(1000);
            opened.Acceptor.CommitAndApply(opened.Replica.AppliedLsn.Next);
        }

        Assert.Equal(100, opened.Content().Count);
    }

    [Fact]
    public void A_snapshot_ends_the_claim_of_a_flush_that_did_not_fit()
    {
        var (leader, replica) = (New(), New());
        leader.Write(10, RangeRig.Put("a", "small"));
        leader.Write(20, RangeRig.Put("b", "small"));
        leader.Replica.Flush();
        leader.Checkpoint();
        Put(replica, 10, "a", 200, Noise);
        replica.LeaveFree(100_000);
        Assert.Throws<DiskFullException>(replica.Replica.Flush);

        leader.SendTo(replica);
        replica.Storage.Relieve();

        Assert.Equal(leader.Content(), replica.Content());
        Assert.InRange(replica.Storage.Reserve.Bytes, 0, FileBytes);
    }

    [Fact]
    public void No_checkpoint_gets_a_threshold_that_would_make_its_replay_ignore_an_import()
    {
        var replica = New();
        Import(replica, "a", threshold: 0);
        replica.Replica.Flush();
        replica.Checkpoint();
        Import(replica, "b", threshold: 20);
        replica.LeaveFree(0);
        replica.Owner.Stack!.SavedReplacements--;

        Assert.False(replica.TryCheckpoint());

        Assert.Equal(2, new DiskReplica(replica.Disk.AfterProcessKill()).Content().Count);

        static void Import(DiskReplica replica, string key, ulong threshold) =>
            replica.Log(RangeRecordType.Import, 30, to =>
            {
                var payload = new PayloadWriter(to);
                payload.UInt64(threshold);
                payload.Bytes(
                    VersionBlock.Encode([new(DiskReplica.Bytes(key), new(new(10), false, default, new byte[9]))])
                );
            });
    }

    [Fact]
    public void A_disk_that_writes_have_filled_frees_garbage_that_lies_between_live_values()
    {
        var replica = New(budget: 100_000);
        replica.LeaveFree(1_500_000);
        var at = 10UL;
        while (Record.Exception(() => Put(replica, at, $"{at}/", 10, Noise, expiresAt: 5000, everyOther: true)) is null)
        {
            at++;
            replica.Maintain();
        }

        replica.Replica.Log.Allocate(100, LogRoom.Threshold);
        replica.Collect(5000);
        replica.Maintain();

        Assert.InRange(replica.Owner.RunFiles!.Room.Measure().Spare, 200_000, 1_000_000);
        Assert.Equal((int)(at - 10) * 5, replica.Content().Count);
    }

    [Fact]
    public void Expired_text_that_takes_little_of_the_disk_starts_no_merge()
    {
        var replica = New();
        PutMixed(replica, dead: Text, deadOfFive: 4, live: Noise);
        var written = replica.Storage.WrittenBytes;

        replica.Maintain();

        Assert.Equal(written, replica.Storage.WrittenBytes);
    }

    [Theory]
    [InlineData(2000)]
    [InlineData(200)] // several share a block
    public void Expired_noise_that_takes_most_of_the_disk_goes_although_it_is_a_fifth_of_the_data(int length)
    {
        var replica = New();
        PutMixed(replica, dead: key => Noise(key)[..length], deadOfFive: 1, live: key => Text(key)[..length]);
        var before = replica.Storage.StoredBytes;

        replica.Maintain();

        Assert.InRange(replica.Storage.StoredBytes, 1, before / 2);
    }

    [Fact]
    public void A_rewrite_that_does_not_fit_writes_nothing_and_one_that_does_leaves_the_disk_not_full()
    {
        var replica = New();
        Put(replica, 10, "a", 64, Noise, expiresAt: 50, everyOther: true);
        replica.Replica.Flush();
        replica.Checkpoint();
        replica.Collect(50);
        replica.Replica.Log.AskToShrink();
        replica.Checkpoint();
        replica.LeaveFree(5000);
        var before = replica.Storage.StoredBytes;

        replica.Maintain();
        Assert.Equal((before, false), (replica.Storage.WrittenBytes, replica.Merge()));

        replica.LeaveFree(FileBytes + 1000);
        Assert.True(replica.Merge());
        Assert.False(replica.Owner.RunFiles!.Room.Measure().IsFull);
        replica.Maintain();
        Assert.InRange(replica.Storage.StoredBytes, before * 0.45, before * 0.55);
    }

    [Fact]
    public void A_merge_of_runs_stops_before_the_disk_is_full_and_then_waits()
    {
        var replica = New();
        for (var at = 1UL; at <= 4; at++)
        {
            Put(replica, at, "a", 100, Noise);
            replica.Replica.Flush();
        }

        replica.Checkpoint();
        replica.LeaveFree(1_200_000);
        using (var merge = replica.Owner.BeginMerge(looksForGarbage: true)!)
        {
            var capacity = replica.Disk.CapacityBytes;
            Assert.False(merge.Run(_ => replica.Disk.CapacityBytes = capacity - 600_000));
        }

        Assert.False(replica.Owner.RunFiles!.Room.Measure().IsFull);
        var written = replica.Storage.WrittenBytes;
        replica.Maintain();
        Assert.Equal((written, 4), (replica.Storage.WrittenBytes, replica.Owner.Stack!.Layers.Runs.Length));
    }

    [Fact]
    public void A_flush_whose_room_others_have_taken_asks_for_more_for_a_minute()
    {
        var replica = New();
        Put(replica, 10, "a", 100, Noise);
        replica.LeaveFree(FileBytes + 300_000);
        replica.Disk.Faults = _ => replica.Storage.WrittenBytes > 0 ? DiskFault.Full : DiskFault.None;
        Assert.Throws<DiskFullException>(replica.Replica.Flush);
        replica.Disk.Faults = _ => DiskFault.None;
        replica.Merge();
        var written = replica.Storage.WrittenBytes;

        replica.Collect(20);
        Assert.Throws<DiskFullException>(replica.Replica.Flush);
        Assert.Equal(written, replica.Storage.WrittenBytes);

        replica.Collect(Timestamp.FromParts(60_001, 0).Value);
        replica.Replica.Flush();
    }

    [Fact]
    public void A_checkpoint_that_has_filled_the_disk_waits_for_more_room()
    {
        var replica = New();
        Put(replica, 10, "a", 200, Noise);
        replica.Replica.Log.AskToShrink();
        replica.Disk.CapacityBytes = replica.Disk.UsedBytes + 100_000;

        Assert.Equal((true, false), (replica.Replica.ShouldCheckpoint(), replica.TryCheckpoint()));
        Assert.False(replica.Replica.ShouldCheckpoint());

        replica.Disk.CapacityBytes += 1_000_000;
        Assert.Equal((true, true), (replica.Replica.ShouldCheckpoint(), replica.TryCheckpoint()));
    }

    [Fact]
    public void A_full_disk_gives_up_the_log_of_overwritten_values()
    {
        var replica = New();
        for (var at = 1UL; at <= 60; at++)
        {
            Put(replica, at * 2, "a", 10, Noise);
            replica.Collect(at * 2);
            replica.Maintain();
        }

        Assert.InRange(replica.Disk.UsedBytes, 1_200_000, 2_000_000);
        replica.LeaveFree(-1);

        replica.Maintain();

        Assert.InRange(replica.Disk.UsedBytes, 0, 100_000);
    }

    [Fact]
    public void The_reserve_is_the_largest_claim_and_outlasts_an_idle_replica_but_not_a_deleted_one()
    {
        var (reserve, exists) = (new DiskReserve(), true);
        var (small, large) = (reserve.Open("/small"), reserve.Open("/large"));
        (large.Bytes, small.Bytes) = (20, 10);
        reserve.Close("/large", large, () => exists);

        reserve.Recount();
        Assert.Equal(20, reserve.Bytes);

        exists = false;
        reserve.Recount();
        Assert.Equal(10, reserve.Bytes);
    }

    [Fact]
    public void A_tombstone_stays_only_above_its_key_and_an_expired_value_becomes_one()
    {
        var replica = New();
        replica.Write(10, RangeRig.Put("a", "old"), RangeRig.Put("z", "old"));
        replica.Replica.Flush();
        replica.Write(
            20,
            RangeRig.Put("a", Secret) with
            {
                ExpiresAt = new(25),
            },
            RangeRig.Delete("m"),
            RangeRig.Delete("zz")
        );
        replica.Collect(30);

        replica.Replica.Flush();

        var run = replica.Owner.Stack!.Layers.Runs[0];
        Assert.Equal((1, 1), (run.Versions, run.Summary.Payload));
        Assert.Null(replica.Decide(store => store.Get(DiskReplica.Bytes("a"), new(30))));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Scans_over_a_deleted_queue_have_it_removed(bool isFlushed, bool isReverse)
    {
        var replica = New();
        Put(replica, 10, "large", 500, Noise);
        replica.Replica.Flush();
        Put(replica, 20, "queue", 2000, _ => "job");
        if (isFlushed)
            replica.Replica.Flush();
        replica.Write(30, [.. Enumerable.Range(0, 2000).Select(key => RangeRig.Delete($"queue{key:0000}"))]);
        if (isFlushed)
            replica.Replica.Flush();
        for (var scan = 0; scan < 10; scan++)
            Assert.Equal(2000, Examined());
        Assert.False(replica.Merge()); // the retention still needs them
        replica.Collect(30);

        for (var scan = 0; scan < 3; scan++)
            Examined();
        replica.Maintain();

        Assert.Equal((0, 500), (Examined(), replica.Content().Count));

        // Writes among the deleted keys have the same effect: each scan must step over them again.
        int Examined()
        {
            replica.Replica.Store.Table.EmptyIntervals.Clear();
            var head = new ScanSlice(DiskReplica.Bytes("queue"), null, new(40), 1, 1000, isReverse);
            return replica.Replica.Walk((versions, _) => versions.Scan(head, sink: null)).Examined;
        }
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void A_deleted_value_leaves_all_files_when_asked_or_in_the_next_week(bool hasRuns, bool isAsked)
    {
        var replica = New();
        Put(replica, 10, "a", 100, Noise);
        replica.Write(11, RangeRig.Put("a0050secret", Secret));
        if (hasRuns)
            replica.Replica.Flush();
        replica.Checkpoint();
        replica.Write(20, RangeRig.Delete("a0050secret"));
        var nextWeek = Timestamp.FromParts((long)Erasure.Period.TotalMilliseconds, 0).Value;
        replica.Collect(nextWeek - 10);
        replica.Maintain();
        Assert.True(HasOnDisk(replica, Secret));

        replica.Collect(isAsked ? nextWeek - 10 : nextWeek, erases: isAsked);
        replica.Maintain();

        Assert.Equal((false, false), (HasOnDisk(replica, "secret"), replica.Replica.HasGarbageToErase));
        Assert.Equal(100, new DiskReplica(replica.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced)).Content().Count);
    }

    private static DiskReplica New(long budget = long.MaxValue) => new(new(), budget: budget, sizes: Sizes);

    private static DiskReplica DeletedUnderLargeTable()
    {
        var replica = New();
        Put(replica, 10, "a", 200, Noise);
        replica.Replica.Flush();
        replica.Checkpoint();
        Put(replica, 20, "b", 100, Noise);
        replica.Write(30, [.. Enumerable.Range(0, 200).Select(key => RangeRig.Delete($"a{key:0000}"))]);
        replica.Collect(30);
        replica.LeaveFree(0);
        return replica;
    }

    private static bool HasOnDisk(DiskReplica replica, string text) =>
        replica
            .Disk.ListFiles(replica.Directory)
            .Any(name =>
                replica.Disk.ReadAll($"{replica.Directory}/{name}").AsSpan().IndexOf(DiskReplica.Bytes(text)) >= 0
            );

    private static string Noise(int key)
    {
        var bytes = new byte[1500];
        new Random(key).NextBytes(bytes);
        return Convert.ToBase64String(bytes);
    }

    private static string Text(int key) => $"{key}".PadRight(2000, '.');

    private static void Put(
        DiskReplica replica,
        ulong at,
        string prefix,
        int keys,
        Func<int, string> value,
        ulong expiresAt = 0,
        bool everyOther = false
    ) =>
        replica.Write(
            at,
            [
                .. Enumerable
                    .Range(0, keys)
                    .Select(key =>
                        RangeRig.Put($"{prefix}{key:0000}", value(key)) with
                        {
                            ExpiresAt = new(everyOther && key % 2 == 0 ? 0 : expiresAt),
                        }
                    ),
            ]
        );

    /// <summary>Runs in which some of each five values have expired.</summary>
    private static void PutMixed(DiskReplica replica, Func<int, string> dead, int deadOfFive, Func<int, string> live)
    {
        replica.Write(
            10,
            [
                .. Enumerable
                    .Range(0, 500)
                    .Select(key =>
                        key % 5 < deadOfFive
                            ? RangeRig.Put($"{key:0000}", dead(key)) with
                            {
                                ExpiresAt = new(50),
                            }
                            : RangeRig.Put($"{key:0000}", live(key))
                    ),
            ]
        );
        replica.Replica.Flush();
        replica.Collect(50);
    }
}
