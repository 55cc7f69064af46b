using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Replicas;
using static GrainDb.Engine.Tests.Replication.TrioSteps;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>A replica that is behind gets the log or a snapshot.</summary>
public sealed class CatchUpTests
{
    [Fact]
    public void ACandidateThatCannotCatchUpInTimeNamesWhoHasTheLogAndKeepsWhatItGot()
    {
        var trio = new ReplicaTrio(ReplicationOptions.Default with { MaxAppendBytes = 1024 });
        var first = Start(trio, "node1");
        trio.Isolate("node3");
        for (var n = 0; n < 40; n++)
            Write(trio, first, $"k{n}", new string('v', 500));
        trio.Pass(500);
        trio.Heal();
        trio.Isolate("node1");
        trio.Pass(2000);
        trio.FetchTime = TimeSpan.FromMilliseconds(500);
        var begun = trio.Time.GetUtcNow();

        var slow = trio.NewLeader("node3");
        var refused = trio.Run(slow.StartAsync(), milliseconds: 60_000);

        Assert.Equal((ErrorCode.Unavailable, Outcome.NotApplied), (refused!.Code, refused.Outcome));
        Assert.Contains("node2 has the log", refused.Detail, StringComparison.Ordinal);

        Assert.InRange(
            trio.Time.GetUtcNow() - begun,
            trio.Options.CampaignTimeout,
            trio.Options.CampaignTimeout + TimeSpan.FromSeconds(1)
        );
        Assert.True(trio.Replicas["node3"].Replica.GetFigures().LastLsn > new Lsn(5));
        Assert.Equal(new string('v', 500), Read(trio, Start(trio, "node2"), "k39"));
    }

    [Fact]
    public void AFollowerThatMissedMoreThanTheLogHoldsGetsASnapshot()
    {
        var trio = new ReplicaTrio();
        var leader = Start(trio, "node1");
        trio.Isolate("node3");
        for (var i = 0; i < 3; i++)
        {
            for (var n = 0; n < 40; n++)
                Write(trio, leader, $"k{n}", new string('v', 500));
            trio.Replicas["node1"].Replica.Checkpoint(TestContext.Current.CancellationToken);
        }

        trio.Heal();
        trio.Pass(3000);

        Assert.Equal(trio.Replicas["node1"].Replica.AppliedLsn, trio.Replicas["node3"].Replica.AppliedLsn);
        Assert.Equal(40, trio.Replicas["node3"].Replica.GetFigures().Keys);
    }

    [Fact]
    public void AFollowerThatAnswersAndTakesNothingDoesNotKeepTheLeadersLogForEver()
    {
        var trio = new ReplicaTrio(ReplicationOptions.Default with { MaxRetainedBytes = 64 << 10 });
        var leader = Start(trio, "node1");
        trio.Pass(500);
        trio.Disks["node3"].CapacityBytes = trio.Disks["node3"].UsedBytes;
        var log = trio.Replicas["node1"].Replica;
        for (var i = 0; i < 10; i++)
        {
            for (var n = 0; n < 40; n++)
                Write(trio, leader, $"k{n}", new string('v', 500));
            trio.Pass(100);
            log.Checkpoint(TestContext.Current.CancellationToken);
        }

        Assert.True(trio.Replicas["node3"].Replica.GetFigures().LastLsn.Next < log.Log.FirstLsn);
        Assert.InRange(log.Log.AllocatedBytes, 1, 128 << 10);

        trio.Disks["node3"].CapacityBytes = long.MaxValue;
        trio.Pass(3000);
        Assert.Equal(log.AppliedLsn, trio.Replicas["node3"].Replica.AppliedLsn);
    }

    [Fact]
    public void ASnapshotLeavesDiskAndNetworkToOthers()
    {
        var trio = new ReplicaTrio(
            ReplicationOptions.Default with
            {
                MaxSnapshotBytesPerSecond = 1_000_000,
                MaxRetainedBytes = 1,
                MaxWindowBytes = 1024,
            }
        );
        var leader = Start(trio, "node1");
        trio.Pass(500);
        trio.Isolate("node3");
        for (var i = 0; i < 3; i++)
        {
            for (var n = 0; n < 1000; n++)
                Assert.Null(Write(trio, leader, $"k{i}-{n}", new string('v', 1000)).Failure);
            trio.Replicas["node1"].Replica.Checkpoint(TestContext.Current.CancellationToken);
        }

        trio.Heal();
        trio.Pass(1000);
        Assert.Equal(new Lsn(1), trio.Replicas["node3"].Replica.AppliedLsn);
        trio.Pass(10_000);

        Assert.Equal(trio.Replicas["node1"].Replica.AppliedLsn, trio.Replicas["node3"].Replica.AppliedLsn);
    }

    [Theory]
    [InlineData(10_000)]
    [InlineData(700)] // each request alone is not worth a pause
    public void ANewcomerGetsALongLogAtTheRateOfSnapshots(int requestBytes)
    {
        var trio = new ReplicaTrio(
            ReplicationOptions.Default with
            {
                MaxSnapshotBytesPerSecond = 100_000,
                MaxAppendBytes = requestBytes,
                MaxWindowBytes = 1024,
            }
        );
        var leader = Start(trio, "node1");
        Assert.Null(
            trio.Run(
                leader.ChangeMembershipAsync(
                    ReplicaTrio.Configuration.Voters[..2],
                    TimeSpan.FromSeconds(5),
                    TestContext.Current.CancellationToken
                )
            )
        );
        for (var n = 0; n < 300; n++)
            Assert.Null(Write(trio, leader, $"k{n}", new string('v', 500)).Failure);

        var joining = leader.ChangeMembershipAsync(
            ReplicaTrio.Configuration.Voters,
            TimeSpan.FromSeconds(5),
            TestContext.Current.CancellationToken
        );
        trio.Pass(1000);

        Assert.InRange(leader.BytesSentTo(ReplicaTrio.IdOf("node3").Id), 10_000, 110_000);
        Assert.Null(trio.Run(joining, milliseconds: 10_000));
    }
}
