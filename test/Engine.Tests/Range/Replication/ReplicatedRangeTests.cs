using System.Text;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using static GrainDb.Engine.Tests.Replication.TrioSteps;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>Three replicas of a range: writes, reads and changes of the leader.</summary>
public sealed class ReplicatedRangeTests
{
    [Fact]
    public void AWriteIsOnAMajorityBeforeItIsAnswered()
    {
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");

        var written = Write(trio, leader, "k", "v");

        Assert.Null(written.Failure);
        Assert.True(trio.Replicas.Values.Count(replica => replica.Replica.GetFigures().LastLsn >= new Lsn(2)) >= 2);
        Assert.Equal("v", Read(trio, leader, "k"));
    }

    [Fact]
    public void FollowersApplyWhatIsCommitted()
    {
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");
        Write(trio, leader, "k", "v");

        trio.Pass(1000);

        Assert.All(trio.Replicas.Values, replica => Assert.Equal(new Lsn(2), replica.Replica.AppliedLsn));
    }

    [Fact]
    public void AnAppendThatIsRepeatedWithMoreBehindItDoesNotReadTheLogRecordByRecord()
    {
        const int Writes = 200;
        const int ReadsPerAppend = 2; // of the record before it, and of its last one
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");
        Write(trio, leader, "k", "v");
        trio.Pass(1000);
        trio.Cut("node3", "node1"); // it hears, and is not heard
        var (reads, appends) = (trio.Disks["node3"].ReadsBegun, trio.Appends);

        for (var i = 0; i < Writes; i++)
        {
            Write(trio, leader, $"k{i}", "v");
            if (i % 20 == 0)
            {
                trio.Heal();
                trio.Pass(300);
                trio.Cut("node3", "node1");
            }
        }

        trio.Heal();
        trio.Pass(1000);
        Assert.Equal(
            trio.Replicas["node1"].Replica.GetFigures().LastLsn,
            trio.Replicas["node3"].Replica.GetFigures().LastLsn
        );
        Assert.InRange(trio.Disks["node3"].ReadsBegun - reads, 0, ReadsPerAppend * (trio.Appends - appends));
    }

    [Fact]
    public void ASuccessorHasEverythingThatWasAnswered()
    {
        var trio = new ReplicaTrio();
        var first = Start(trio, "node1");
        Write(trio, first, "k", "v");
        trio.Isolate("node1");

        var second = Start(trio, "node2");

        Assert.Equal("v", Read(trio, second, "k"));
        Assert.True(second.Epoch > first.Epoch);
    }

    [Fact]
    public void AnIsolatedLeaderAcceptsNothingAndServesNoReadOnceItsLeaseIsOver()
    {
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");
        Write(trio, leader, "k", "v");
        trio.Isolate("node1");
        trio.Pass(1000);

        var read = trio.Run(trio.BeginRead(leader, "k"));
        var written = Write(trio, leader, "k", "w");

        Assert.Equal(ErrorCode.Unavailable, read.Failure?.Code);
        Assert.Equal(Outcome.NotApplied, written.Failure?.Outcome);
    }

    [Fact]
    public void AReadAtOnceIsAnsweredOnlyWhereNothingHasToBeWaitedFor()
    {
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");
        var written = Write(trio, leader, "k", "v");
        RangeRead newest = new(Encoding.UTF8.GetBytes("k"), default, Generation: 1);
        Assert.Equal("v", Encoding.UTF8.GetString(leader.TryRead(newest)!.Value.Span));
        Assert.Null(leader.TryRead(newest with { Generation = 2 }));

        trio.Isolate("node1");
        var writing = trio.Begin(leader, RangeRig.Put("k", "w"));
        trio.Pass(50);
        Assert.Equal(written.Version, leader.TryRead(newest)!.Version); // below what is on its way
        Assert.Null(leader.TryRead(newest with { AsOf = trio.Replicas["node1"].Replica.Clock.Now() })); // above it

        trio.Pass(1000);
        Assert.Null(leader.TryRead(newest)); // the lease is over
        trio.Heal();
        Assert.Null(trio.Run(writing).Failure);
    }

    [Fact]
    public void WhatADeposedLeaderHadUnderWayIsRefusedOnceAnotherRecordHasItsPlace()
    {
        var trio = new ReplicaTrio();
        var first = Start(trio, "node1");
        trio.Isolate("node1");
        var writing = trio.Begin(first, RangeRig.Put("k", "lost"));
        var second = Start(trio, "node2");
        Write(trio, second, "k", "won");

        trio.Heal();
        var written = trio.Run(writing);
        trio.Pass(1000);

        Assert.Equal((ErrorCode.RangeMoved, Outcome.NotApplied), (written.Failure?.Code, written.Failure?.Outcome));
        Assert.True(first.IsStopped);
        Assert.Equal("won", Read(trio, second, "k"));
        Assert.Equal(trio.Replicas["node2"].Replica.AppliedLsn, trio.Replicas["node1"].Replica.AppliedLsn);
    }

    [Fact]
    public void AWriteThatTheNextLeaderCommitsIsAnsweredByTheDeposedOne()
    {
        var trio = new ReplicaTrio();
        var first = Start(trio, "node1");
        trio.Cut("node2", "node1"); // the answers
        trio.Cut("node3", "node1");
        var writing = trio.Begin(first, RangeRig.Put("k", "v"));
        trio.Pass(50);
        trio.Isolate("node1");
        var second = Start(trio, "node2");

        trio.Heal();
        var written = trio.Run(writing);

        Assert.Null(written.Failure);
        Assert.Equal("v", Read(trio, second, "k"));
        Assert.True(trio.Replicas["node2"].Replica.Store.Table.TryGetNewest("k"u8, out MvccVersion newest));
        Assert.Equal(written.Version, newest.Timestamp);
    }

    [Fact]
    public void ACandidateThatDoesNotHearALeaderWhomOthersHearDeposesNobody()
    {
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");
        trio.Cut("node1", "node3");
        trio.Pass(2000);

        var deaf = trio.NewLeader("node3");
        var refused = trio.Run(deaf.StartAsync(), milliseconds: 20_000);
        trio.Heal();
        trio.Pass(1000);

        Assert.Equal(ErrorCode.Unavailable, refused?.Code);
        Assert.False(leader.IsStopped);
        Assert.Equal(leader.Epoch, trio.Replicas["node3"].Replica.Promise.PromisedEpoch);
        Assert.Null(Write(trio, leader, "k", "v").Failure);
    }

    [Fact]
    public void TheHeirIsKnownToWhoFollowsUntilSomebodyLeads()
    {
        var trio = new ReplicaTrio();
        var first = Start(trio, "node1");
        Assert.True(trio.Run(HandOver(first, "node2")));
        Assert.All(trio.Replicas.Values, replica =>
            Assert.Equal(("node2", false), (replica.Transferee, replica.ExpectsLeader))
        );

        Start(trio, "node3");
        trio.Pass(500);

        Assert.All(["node1", "node2"], node =>
            Assert.Equal(
                ("", "node3", true),
                (trio.Replicas[node].Transferee, trio.Replicas[node].LeaderNode, trio.Replicas[node].ExpectsLeader)
            )
        );
    }

    [Fact]
    public void AReleasedLeaseNeedsNoWait()
    {
        var trio = new ReplicaTrio();
        var first = Start(trio, "node1");
        var begun = trio.Time.GetUtcNow();
        Assert.True(trio.Run(Dispose(first)));

        Start(trio, "node2");

        Assert.InRange(trio.Time.GetUtcNow() - begun, TimeSpan.Zero, TimeSpan.FromMilliseconds(300));
    }

    [Fact]
    public void AHeartbeatThatTheReleaseOvertookNeitherEndsTheHeirsCampaignNorDelaysIt()
    {
        var trio = new ReplicaTrio();
        var first = Start(trio, "node1");
        trio.Pass(500);
        Assert.True(trio.Run(Dispose(first)));
        var begun = trio.Time.GetUtcNow();
        trio.Isolate("node2");
        var campaign = trio.NewLeader("node2").StartAsync();

        foreach (var follower in (ReplicaAcceptor[])[trio.Replicas["node2"], trio.Replicas["node3"]])
            follower.Append(trio.LastAppends[follower.Id]);

        Assert.All(trio.Replicas.Values, replica => Assert.False(replica.ExpectsLeader));
        trio.Heal();
        Assert.Null(trio.Run(campaign));
        Assert.InRange(trio.Time.GetUtcNow() - begun, TimeSpan.Zero, TimeSpan.FromMilliseconds(300));
    }

    [Fact]
    public void ARestartedClusterServesWhatWasAnswered()
    {
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");
        Write(trio, leader, "k", "v");
        trio.RestartAll();
        var next = Start(trio, "node3");

        Assert.Equal("v", Read(trio, next, "k"));
    }

    [Fact]
    public void VotersAreReplacedByJointConsensus()
    {
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");
        Write(trio, leader, "k", "v");

        var failure = trio.Run(
            leader.ChangeMembershipAsync(
                [ReplicaTrio.IdOf("node1"), ReplicaTrio.IdOf("node2")],
                TimeSpan.FromSeconds(5),
                TestContext.Current.CancellationToken
            )
        );

        Assert.Null(failure);
        Assert.Equal(2, leader.Configuration.Voters.Length);
        trio.Isolate("node3");
        Assert.Null(Write(trio, leader, "k", "w").Failure);
    }

    [Fact]
    public void A_change_of_the_voters_does_not_wait_for_a_newcomer_that_is_lost()
    {
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");
        var began = trio.Time.GetTimestamp();

        var failure = trio.Run(
            leader.ChangeMembershipAsync(
                [ReplicaTrio.IdOf("node1"), ReplicaTrio.IdOf("node2"), new("node3", Guid.AllBitsSet)],
                TimeSpan.FromSeconds(5),
                TestContext.Current.CancellationToken
            )
        );

        Assert.Equal("the new replicas do not catch up", failure?.Detail);
        Assert.InRange(trio.Time.GetElapsedTime(began), TimeSpan.Zero, TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void A_change_of_the_voters_is_not_logged_when_no_quorum_answers()
    {
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");
        Write(trio, leader, "k", "v");
        var own = trio.Replicas["node1"].Replica;
        var end = own.GetFigures().LastLsn;
        trio.Isolate("node1");

        var failure = trio.Run(
            leader.ChangeMembershipAsync(
                [ReplicaTrio.IdOf("node1"), ReplicaTrio.IdOf("node2")],
                TimeSpan.FromSeconds(5),
                TestContext.Current.CancellationToken
            )
        );

        Assert.Equal("no quorum of the present voters responds", failure?.Detail);
        Assert.Equal(end, own.GetFigures().LastLsn);
    }
}
