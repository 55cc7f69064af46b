using GrainDb.Engine.Memory;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Tests.Memory;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using static GrainDb.Engine.Tests.Replication.TrioSteps;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>Followers, loads and splits on nodes whose memory is full.</summary>
public sealed class FullFollowerTests
{
    private static readonly string Value = new('v', 1000);

    private readonly ReplicaTrio _trio = new();
    private readonly RangeLeader _leader;

    public FullFollowerTests()
    {
        _leader = Start(_trio, "node1");
        for (var i = 0; i < 20; i++)
            Write(_trio, _leader, $"k{i}", Value);
        _trio.Pass(500);
    }

    [Fact]
    public void The_leader_refuses_while_the_voters_with_room_are_no_quorum()
    {
        Assert.Null(WriteAfter(() => Squeeze.To(MemoryOf("node2"), 105)));

        var refusal = WriteAfter(() => Squeeze.To(MemoryOf("node3"), 105));
        Assert.True(refusal is { Code: ErrorCode.MemoryFull, Outcome: Outcome.NotApplied }, $"{refusal}");
        Assert.Contains("node2 and node3", refusal.Detail, StringComparison.Ordinal);

        Assert.Null(WriteAfter(() => Squeeze.End(MemoryOf("node3"))));
    }

    [Fact]
    public void A_silent_voter_offers_no_room()
    {
        Squeeze.To(MemoryOf("node2"), 105);

        Assert.Equal(ErrorCode.MemoryFull, WriteAfter(() => _trio.Isolate("node3"))?.Code);
    }

    [Fact]
    public void An_exhausted_follower_logs_and_serves_nothing_until_it_has_room()
    {
        var follower = _trio.Replicas["node3"];
        var (applied, used) = (follower.Replica.AppliedLsn, MemoryOf("node3").UsedBytes);

        Assert.Null(WriteAfter(() => Squeeze.To(MemoryOf("node3"), 130)));
        _trio.Pass(500);

        Assert.Equal((applied, used), (follower.Replica.AppliedLsn, MemoryOf("node3").UsedBytes));
        Assert.Equal(_leader.Replica.AppliedLsn, follower.Replica.Log.LastLsn);
        Assert.False(_leader.IsCaughtUp(follower.Id));
        Assert.Equal(ErrorCode.Unavailable, ReadAt("node3").Failure?.Code);

        Squeeze.End(MemoryOf("node3"));
        _trio.Pass(500);
        Assert.True(ReadAt("node3").Found);
    }

    [Fact]
    public void An_exhausted_follower_can_still_lead_and_serve_all_that_was_acknowledged()
    {
        Assert.Null(WriteAfter(() => Squeeze.To(MemoryOf("node3"), 130)));
        _trio.Run(HandOver(_leader, "node3"));

        Assert.Equal("new", Read(_trio, Start(_trio, "node3"), "new"));
    }

    [Fact]
    public void A_backlog_is_collected_while_it_is_applied()
    {
        var follower = _trio.Replicas["node3"];
        Squeeze.To(MemoryOf("node3"), 130);
        var writes = Enumerable.Range(0, 100).Select(key => RangeRig.Put($"k{key}", Value)).ToArray();
        for (var round = 0; round < 80; round++)
        {
            var version = _trio.Run(_trio.Begin(_leader, writes)).Version;
            _trio.Run(_leader.Retention.RaiseThresholdAsync(version));
        }

        _trio.Pass(1000);
        MemoryOf("node3").BudgetBytes = 3 << 20; // the log has 8 MB
        follower.ApplyCommitted();

        Assert.Equal(_leader.Replica.AppliedLsn, follower.Replica.AppliedLsn);
    }

    [Fact]
    public void A_range_that_does_not_fit_stays_on_disk_and_asks_for_room()
    {
        _leader.Replica.Checkpoint(TestContext.Current.CancellationToken);
        _trio.RestartAllUnloaded();
        MemoryOf("node1").BudgetBytes = 100_000;
        var otherRange = new MemoryAccount(MemoryOf("node1"), MemoryPart.Ranges);
        otherRange.Set(120_000);

        var refusal = _trio.Run(_trio.NewLeader("node1").StartAsync());
        Assert.Contains("no memory to load", refusal?.Detail, StringComparison.Ordinal);
        Assert.False(_trio.Replicas["node1"].Replica.IsLoaded);
        Assert.InRange(MemoryOf("node1").TakeMissingBytes(), 15_000, 20_000);

        otherRange.Close();
        Assert.Equal(Value, Read(_trio, Start(_trio, "node1"), "k0"));
        Assert.Equal(0, MemoryOf("node1").BytesOf(MemoryPart.Loading));
    }

    [Fact]
    public void A_snapshot_waits_for_room()
    {
        var trio = new ReplicaTrio(
            ReplicationOptions.Default with
            {
                MaxRetainedBytes = 1,
                MaxWindowBytes = 1024,
            },
            checkpointBlockBytes: 4096
        );
        var (leader, follower) = (Start(trio, "node1"), trio.Replicas["node3"].Replica);
        trio.Pass(500);
        trio.Isolate("node3");
        for (var i = 1; i <= 150; i++)
        {
            Write(trio, leader, $"k{i}", Value);
            if (i % 50 == 0)
                leader.Replica.Checkpoint(TestContext.Current.CancellationToken);
        }

        follower.Options.Memory.BudgetBytes = 300_000;
        var otherRange = new MemoryAccount(follower.Options.Memory, MemoryPart.Ranges);
        otherRange.Set(290_000);
        trio.Heal();
        trio.Pass(3000);
        Assert.Equal(0, follower.GetFigures().Keys);

        otherRange.Close();
        trio.Pass(3000);
        Assert.Equal(150, follower.GetFigures().Keys);
        Assert.InRange(follower.Options.Memory.UsedBytes, 150_000, 300_000);
    }

    [Theory]
    [InlineData("node1", 95)]
    [InlineData("node3", 105)]
    public void A_range_is_not_split_without_room_for_the_copy(string node, int percent)
    {
        Squeeze.To(MemoryOf(node), percent);
        _trio.Pass(500);

        var refusal = _trio.Run(_leader.SplitAsync("k5"u8.ToArray(), new RangeId(8), ReplicaTrio.Configuration));

        Assert.True(refusal is { Code: ErrorCode.MemoryFull, Outcome: Outcome.NotApplied }, $"{refusal}");
        Assert.Equal(Value, Read(_trio, _leader, "k9"));
    }

    private MemoryGuard MemoryOf(string node) => _trio.Replicas[node].Replica.Options.Memory;

    /// <summary>Heartbeats bring the change to the leader first.</summary>
    private Failure? WriteAfter(Action change)
    {
        change();
        _trio.Pass(500);
        return Write(_trio, _leader, "new", "new").Failure;
    }

    private ReadResult ReadAt(string node) =>
        new FollowerReader(
            _trio.Replicas[node],
            ReplicaTrio.Descriptor,
            KeyspacePartitioning.Range,
            node,
            "local"
        ).Read(
            new RangeRead("new"u8.ToArray(), default, ReplicaTrio.Descriptor.Generation)
            {
                Consistency = new ReadConsistency(ReadLevel.Eventual, default, default, LocalOnly: true),
            }
        );
}
