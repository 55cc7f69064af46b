using GrainDb.Engine.Jobs.Damage;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Tests.Replication;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>Every state that waits for a sound peer has a way out without one.</summary>
public sealed class MendingTests
{
    [Fact]
    public void An_error_names_the_keys_of_its_block()
    {
        var replica = WithFortyKeys();
        replica.Damage(replica.RunPaths[0], 0);

        var error = Assert.Throws<GrainDbException>(() =>
            replica.Decide(store => store.Get(DiskReplica.Bytes("k12"), new(1)))
        );

        Assert.Contains("the keys from 'k10' to 'k15'", error.Failure.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_file_that_was_cut_short_is_damage_from_the_start()
    {
        var replica = WithFortyKeys();
        using (var file = replica.Disk.Open(replica.RunPaths[0]))
            file.SetLength(100);

        Assert.True(new DiskReplica(replica.Disk.AfterProcessKill()).Replica.HasDamagedRun);
    }

    [Fact]
    public void A_check_finds_damage_that_no_read_has_met()
    {
        var replica = WithFortyKeys();
        replica.Storage.Cache.Clear();
        replica.Disk.FlipBit(replica.RunPaths[0], 0, 0);
        Assert.False(replica.Replica.HasDamagedRun);

        replica.CheckOtherFiles();

        Assert.True(replica.Replica.HasDamagedRun);
    }

    [Fact]
    public void A_peer_that_has_collected_a_tombstone_does_not_bring_the_older_value_back()
    {
        DiskReplica[] both = [new(new()), new(new())];
        foreach (var replica in both)
            replica.Write(1, RangeRig.Put("k", "old"));
        both[0].Replica.Flush();
        foreach (var replica in both)
            replica.Write(2, RangeRig.Delete("k"), RangeRig.Put("l", "kept"));
        both[0].Checkpoint();
        foreach (var replica in both)
            replica.Collect(5);
        both[0].Damage(both[0].RunPaths[1], 0);

        Assert.Null(both[0].Mend(both[1]));

        Assert.StartsWith("l@2", Assert.Single(both[0].Content()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_large_value_that_was_replaced_or_has_expired_ends_its_damage_with_the_retention(bool expires)
    {
        var replica = new DiskReplica(new());
        var second = Timestamp.FromParts(1000, 0).Value;
        replica.Write(1, RangeRig.Put("k", "older"));
        replica.Replica.Flush();
        replica.Write(2, RangeRig.Put("k", new('v', 200), timeToLive: expires ? TimeSpan.FromSeconds(1) : null));
        replica.Checkpoint();
        replica.Damage(replica.RunPaths[1], 0);
        if (!expires)
            replica.Write(3, RangeRig.Delete("k"));
        Assert.Equal("it cannot read the key 'k'", replica.Mend());

        replica.Collect(2 * second);

        Assert.Null(replica.Mend());
        Assert.False(replica.Replica.HasDamagedRun);
        Assert.Empty(replica.Content());
    }

    [Fact]
    public void A_sole_replica_finishes_a_split_that_has_met_damage()
    {
        var replica = WithFortyKeys();
        replica.Split(2, DiskReplica.Bytes("k13"));
        replica.Disk.FlipBit(replica.RunPaths[0], 0, 0);
        Assert.Throws<WalCorruptionException>(() => replica.Fill("/right"));

        replica.GiveUp(3, replica.FindLost());
        replica = new(replica.Disk.AfterProcessKill());
        Assert.Null(replica.Mend());

        Assert.Equal(34, replica.Fill("/right").Content().Count);
        Assert.True(replica.Replica.TryFinish(replica.Replica.UnfinishedSplit!));
        Assert.Empty(replica.Content());
    }

    [Fact]
    public void A_full_disk_or_a_failure_at_any_step_leaves_the_damage_as_it_was()
    {
        for (var point = 0; ; point++)
        {
            var replica = WithFortyKeys();
            replica.Damage(replica.RunPaths[0], 0);
            replica.GiveUp(2, replica.FindLost());
            var failing = replica.Disk.Operations + point;
            var fault = point % 2 == 0 ? DiskFault.Full : DiskFault.InputOutput;
            replica.Disk.Faults = operation => operation.Index == failing ? fault : DiskFault.None;
            var failure = Record.Exception(() =>
            {
                replica.Mend();
                replica.Checkpoint();
            });
            Assert.True(failure is null or IOException or WalBrokenException, $"{failure}");

            var again = new DiskReplica(replica.Disk.AfterPowerLoss(CrashOutcome.Random(point)));
            if (again.Replica.IsGivingUp)
                Assert.Null(again.Mend());
            Assert.Equal(34, again.Content().Count);
            if (replica.Disk.Operations <= failing)
                return;
        }
    }

    [Fact]
    public void A_gap_that_is_given_up_while_a_peer_fills_it_shows_no_older_value()
    {
        var (damaged, peer, time) = (new DiskReplica(new()), new DiskReplica(new()), new FakeTimeProvider());
        DiskReplica[] both = [damaged, peer];
        foreach (var replica in both)
        {
            replica.Write(1, RangeRig.Put("k", "old"));
            replica.Replica.Flush();
            replica.Write(2, RangeRig.Put("k", "new"));
            replica.Checkpoint();
        }

        damaged.Damage(damaged.RunPaths[1], 0);
        var lost = damaged.FindLost();
        var mending = new ReplicaMending(damaged.Replica, [new(ReplicaTrio.IdOf("node2"), GiveUpAndRead)], time);

        damaged.Await(() => mending.MendAsync(CancellationToken.None), peer);

        Assert.Throws<GrainDbException>(() => damaged.Decide(store => store.Get(DiskReplica.Bytes("k"), new(2))));
        Assert.Null(damaged.Mend());
        Assert.Empty(damaged.Content());

        Task<GapPage> GiveUpAndRead(GapRequest request)
        {
            foreach (var replica in both)
                replica.GiveUp(3, lost);
            return GapPages.ReadAsync(peer.Replica, request, time);
        }
    }

    [Fact]
    public void A_later_leader_does_not_show_keys_that_were_given_up()
    {
        var trio = new ReplicaTrio();
        var leader = TrioSteps.Start(trio, "node1");
        var at = TrioSteps.Write(trio, leader, "lost", "1").Version;
        var key = DiskReplica.Bytes("lost");
        Assert.Null(trio.Run(leader.GiveUpAsync([new(key, at.Next, key, at, at, at, 5, [])])));
        TrioSteps.Write(trio, leader, "kept", "2");
        trio.Kill("node1");
        trio.Pass(2000);
        var next = TrioSteps.Start(trio, "node2");

        Assert.Equal(ErrorCode.Unavailable, trio.Run(trio.BeginRead(next, "lost")).Failure?.Code);
        Assert.Equal(ErrorCode.Unavailable, TrioSteps.Write(trio, next, "lost", "3").Failure?.Code);
        Assert.Null(next.Replica.Checkpoint(CancellationToken.None));

        Assert.Null(trio.Run(new ReplicaMending(next.Replica, [], trio.Time).MendAsync(CancellationToken.None)));
        Assert.Equal((null, "2"), (TrioSteps.Read(trio, next, "lost"), TrioSteps.Read(trio, next, "kept")));
    }

    [Fact]
    public void A_failover_takes_a_damaged_reader_only_if_its_range_has_no_other()
    {
        ReaderSnapshots[] readers =
        [
            Reader(1, "node1", 9, true),
            Reader(1, "node2", 7, false),
            Reader(2, "node1", 8, true),
        ];

        var choice = new CutChoice(readers);

        Assert.Equal(readers[1..], choice.FindSources(choice.Newest, _ => true));

        static ReaderSnapshots Reader(long range, string node, ulong newest, bool isDamaged) =>
            new(new(range), ReplicaTrio.IdOf(node), default, default, new(newest), default) { IsDamaged = isDamaged };
    }

    [Fact]
    public void A_lack_of_descriptors_fails_a_flush_or_a_checkpoint_and_breaks_nothing()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "only Unix has this error");
        var replica = WithFortyKeys();
        replica.Write(2, RangeRig.Put("new", "v"));
        foreach (var name in (string[])["run-", "checkpoint-"])
        {
            replica.Disk.Faults = operation =>
                operation.Kind == DiskOperationKind.Create && operation.Path.Contains(name, StringComparison.Ordinal)
                    ? throw Descriptors.Lack("open", operation.Path)
                    : DiskFault.None;

            var error = Assert.Throws<WalIOException>(replica.Checkpoint);

            Assert.Contains("ulimit -n", error.Message, StringComparison.Ordinal);
            Assert.Null(replica.Replica.BrokenReason);
        }

        replica.Disk.Faults = _ => DiskFault.None;
        replica.Checkpoint();
        Assert.Equal(41, new DiskReplica(replica.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced)).Content().Count);
    }

    [Fact]
    public void Runs_do_not_stay_open_while_descriptors_are_short()
    {
        var (replica, files, opened) = (WithFortyKeys(), new OpenFiles(), 0);
        Use(1, 1);
        Assert.Equal(1, opened);

        files.MayGrow = () => false;
        Use(2, 2, 1);
        Assert.Equal(3, opened);

        files.CloseAll();
        Use(1, 1);
        Assert.Equal(5, opened);

        void Use(params long[] ids)
        {
            foreach (var id in ids)
                files.Use(0, id, Open).Dispose();
        }

        IWalFile Open()
        {
            opened++;
            return replica.Disk.OpenRead(replica.RunPaths[0]);
        }
    }

    /// <summary>Its first block has the keys k10 to k15.</summary>
    private static DiskReplica WithFortyKeys()
    {
        var replica = new DiskReplica(new());
        replica.Write(1, [.. Enumerable.Range(10, 40).Select(key => RangeRig.Put($"k{key}", "v"))]);
        replica.Replica.Flush();
        replica.Checkpoint();
        return replica;
    }
}
