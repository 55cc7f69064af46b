using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using static GrainDb.Engine.Tests.Replication.TrioSteps;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>What a leader says of a follower that lags.</summary>
public sealed class FollowerProgressTests
{
    private readonly ReplicaTrio _trio = new(
        ReplicationOptions.Default with
        {
            MaxAppendBytes = 1024,
            MaxSnapshotBytesPerSecond = 10_000,
            MaxRetainedBytes = 1,
        },
        checkpointBlockBytes: 5000
    );

    private RangeLeader _leader;

    public FollowerProgressTests()
    {
        _leader = Start(_trio, "node1");
        _trio.Pass(500);
    }

    private FollowerProgress Third => _leader.Followers.Single(follower => follower.Replica.Node == "node3").Progress;

    [Fact]
    public void A_follower_that_always_lacks_some_records_under_load_is_current()
    {
        _trio.SlowAppends["node3"] = TimeSpan.FromMilliseconds(200);
        for (var n = 0; n < 300; n++)
        {
            Write(_trio, _leader, "k", "v");
            Assert.False(_leader.IsCaughtUp(ReplicaTrio.IdOf("node3").Id));
            Assert.Equal(FollowerProgress.Current, Third);
        }
    }

    [Fact]
    public void A_follower_that_is_slower_than_the_load_falls_behind()
    {
        _trio.SlowAppends["node3"] = TimeSpan.FromMilliseconds(500);
        WriteLargeValues(300);

        Assert.Equal(FollowerProgress.Behind, Third);
    }

    [Fact]
    public void A_follower_that_is_away_is_behind_only_if_it_misses_writes_for_long()
    {
        _trio.Isolate("node3");
        _trio.Pass(500);
        Assert.Equal(FollowerProgress.Silent, Third);
        Write(_trio, _leader, "k", "v");
        Assert.Equal(FollowerProgress.CatchingUp, Third);
        _trio.Pass((int)_trio.Options.BehindAfter.TotalMilliseconds);
        Assert.Equal(FollowerProgress.Behind, Third);

        _trio.Heal();
        _trio.Pass(500);
        Assert.Equal(FollowerProgress.Current, Third);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_leader_knows_at_once_that_a_follower_needs_a_long_copy(bool needsSnapshot)
    {
        _trio.Isolate("node3");
        for (var i = 0; i < 2; i++)
        {
            WriteLargeValues(20);
            if (needsSnapshot)
                _trio.Replicas["node1"].Replica.Checkpoint(CancellationToken.None);
        }

        _trio.Run(Dispose(_leader));
        _trio.Heal();
        _trio.SlowAppends["node3"] = TimeSpan.FromMilliseconds(100);

        _leader = Start(_trio, "node1");
        _trio.Pass(500);

        Assert.Equal(FollowerProgress.Behind, Third);
        _trio.Pass(10_000);
        Assert.Equal(FollowerProgress.Current, Third);
    }

    private void WriteLargeValues(int count)
    {
        for (var n = 0; n < count; n++)
            Assert.Null(Write(_trio, _leader, $"k{n}", new string('v', 1000)).Failure);
    }
}
