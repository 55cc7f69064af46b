using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Replicas;
using static GrainDb.Engine.Tests.Replication.TrioSteps;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>
/// The third voter takes a snapshot of about a minute, and the second is lost. The pause between two blocks is longer
/// than a lease and than a leader waits for a quorum.
/// </summary>
public sealed class BareMajorityTests
{
    private const int TransferMilliseconds = 70_000;

    private readonly ReplicaTrio _trio = new(
        ReplicationOptions.Default with
        {
            MaxSnapshotBytesPerSecond = 1000,
            MaxRetainedBytes = 1,
            MaxWindowBytes = 1024,
        },
        checkpointBlockBytes: 5000
    );

    private readonly RangeLeader _leader;

    public BareMajorityTests()
    {
        _leader = Start(_trio, "node1");
        _trio.Pass(500);
        _trio.Isolate("node3");
        for (var i = 0; i < 3; i++)
        {
            for (var n = 0; n < 20; n++)
                Assert.Null(Write(_trio, _leader, $"k{i}-{n}", new string('v', 1000)).Failure);
            _trio.Replicas["node1"].Replica.Checkpoint(CancellationToken.None);
        }

        _trio.Heal();
        _trio.Isolate("node2");
    }

    private ReplicaAcceptor Behind => _trio.Replicas["node3"];

    [Fact]
    public void The_leader_keeps_the_range_and_serves_when_the_snapshot_has_arrived()
    {
        for (var passed = 0; passed < TransferMilliseconds; passed += 500)
        {
            _trio.Pass(500);
            Assert.False(_leader.ShouldGiveUp);
            Assert.True(Behind.LeaseOverFor < TimeSpan.Zero, "it misses its leader");
        }

        Assert.Null(Write(_trio, _leader, "k", "v").Failure);
    }

    [Fact]
    public void Writes_meanwhile_are_refused_with_the_reason()
    {
        _trio.Pass(5000);

        var refused = Write(_trio, _leader, "k", "v").Failure!;

        Assert.Equal((ErrorCode.Unavailable, Outcome.NotApplied), (refused.Code, refused.Outcome));
        Assert.Contains("still catching up", refused.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void The_voter_that_is_behind_does_not_depose_the_leader_that_fills_it()
    {
        _trio.Pass(5000);
        _trio.Cut("node1", "node3");
        _trio.Pass(1200);
        _trio.Heal();
        _trio.Isolate("node2");
        Assert.True(Behind.LeaseOverFor > TimeSpan.Zero);

        Assert.NotNull(_trio.Run(_trio.NewLeader("node3").StartAsync()));

        Assert.False(_leader.IsStopped);
        Assert.Equal(_leader.Epoch, Behind.Replica.Promise.PromisedEpoch);
    }

    [Fact]
    public void A_new_leader_waits_for_the_snapshot_and_sends_only_the_rest()
    {
        _trio.Pass(TransferMilliseconds / 2);
        _trio.Run(Dispose(_leader));

        var next = _trio.NewLeader("node1");
        var starting = next.StartAsync();
        _trio.Pass(3 * (int)_trio.Options.CampaignTimeout.TotalMilliseconds);

        Assert.False(starting.IsCompleted);
        Assert.Null(_trio.Run(starting, TransferMilliseconds / 2));
        Assert.Equal(new string('v', 1000), Read(_trio, next, "k0-0"));
    }

    [Fact]
    public void The_leader_gives_up_when_the_voter_falls_silent()
    {
        _trio.Pass(10_000);
        _trio.Isolate("node3");
        _trio.Pass((int)_trio.Options.GiveUpAfter.TotalMilliseconds + 100);

        Assert.Equal((true, false), (_leader.ShouldGiveUp, _leader.IsFillingPeer));
    }

    [Fact]
    public void The_leader_gives_up_when_the_voter_has_no_room_for_the_snapshot()
    {
        _trio.Disks["node3"].CapacityBytes = _trio.Disks["node3"].UsedBytes + 20_000;
        _trio.Pass(TransferMilliseconds);

        Assert.True(_leader.ShouldGiveUp);
    }

    [Fact]
    public void The_leader_gives_up_when_the_voter_answers_heartbeats_but_no_block()
    {
        _trio.LosesBlocks = true;
        _trio.Pass(20_000);

        Assert.Equal((true, false), (_leader.ShouldGiveUp, _leader.IsFillingPeer));
    }

    [Fact]
    public void A_new_leader_waits_for_a_long_log_too()
    {
        var trio = new ReplicaTrio(ReplicationOptions.Default with { MaxAppendBytes = 1024 });
        var first = Start(trio, "node2");
        trio.Isolate("node3");
        for (var n = 0; n < 40; n++)
            Write(trio, first, $"k{n}", new string('v', 1000));
        trio.Heal();
        trio.Kill("node2");
        trio.SlowAppends["node3"] = TimeSpan.FromMilliseconds(500);

        Assert.Null(trio.Run(trio.NewLeader("node1").StartAsync(), milliseconds: 60_000));

        Assert.True(trio.Replicas["node3"].Replica.Log.LastLsn > new Lsn(40));
    }
}
