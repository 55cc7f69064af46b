using GrainDb.Engine.Ranges;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using static GrainDb.Engine.Tests.Replication.TrioSteps;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>A threshold, which frees full disks, reaches all replicas although writes do not.</summary>
public sealed class FullDiskTests
{
    private static readonly string Value = new('v', 1000);

    private readonly ReplicaTrio _trio = new();
    private readonly RangeLeader _leader;
    private readonly Timestamp _written;

    public FullDiskTests()
    {
        _leader = Start(_trio, "node1");
        _written = Write(_trio, _leader, "k", Value).Version;
        _trio.Pass(500);
    }

    [Fact]
    public void Thresholds_are_logged_on_full_disks_also_between_refused_writes()
    {
        Fill("node1");
        WriteUntilRefused();

        // More than the rest of a segment holds.
        for (var step = 1UL; step <= 100; step++)
        {
            var threshold = new Timestamp(_written.Value + step);
            if (RaiseBetweenWrites(threshold) == threshold)
                continue;
            Assert.True(_leader.Retention.IsDue(TimeSpan.FromHours(1)));
            Assert.Equal(threshold, RaiseBetweenWrites(threshold));
        }

        Fill("node2", "node3");
        foreach (var disk in _trio.Disks.Values)
            disk.CapacityBytes -= 1 << 20; // the followers have used their share of the reserve
        for (var step = 101UL; step <= 300; step++)
            _trio.Run(_leader.Retention.RaiseThresholdAsync(new(_written.Value + step)));
        _trio.Pass(500);
        Assert.All(_trio.Replicas.Values, each =>
            Assert.Equal(_written.Value + 300, each.Replica.Store.GcThreshold.Value)
        );
    }

    [Fact]
    public void Thresholds_become_rarer_while_the_disk_stays_full()
    {
        Fill("node1");
        WriteUntilRefused();
        var logged = 0;
        for (var second = 0; second < 200; second++)
        {
            _trio.Pass(1000);
            Write(_trio, _leader, "k", Value);
            if (_leader.Retention.IsDue(TimeSpan.FromSeconds(1)))
                _trio.Run(_leader.Retention.RaiseThresholdAsync(new(_written.Value + (ulong)++logged)));
        }

        Assert.InRange(logged, 20, 40);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 20)] // the followers take the last records only when they come again
    public void A_leader_with_room_refuses_for_its_full_followers_so_that_a_threshold_can_commit(int usedOfReserve)
    {
        Fill("node2", "node3");
        foreach (var node in (string[])["node2", "node3"])
            _trio.Disks[node].CapacityBytes -= usedOfReserve;

        var refusal = WriteUntilRefused();

        Assert.True(refusal is { Code: ErrorCode.Unavailable, Outcome: Outcome.NotApplied }, $"{refusal}");
        Assert.Contains("disk full", refusal.Detail, StringComparison.Ordinal);
        Assert.Equal(_written, _trio.Run(_leader.Retention.RaiseThresholdAsync(_written)));
        _trio.Disks["node3"].CapacityBytes = long.MaxValue;
        _trio.Pass(500);
        Assert.Null(Write(_trio, _leader, "k", Value).Failure);
    }

    [Theory]
    [InlineData(3072, null)]
    [InlineData(2820, Outcome.NotApplied)] // a page above the floor of such writes
    [InlineData(2700, Outcome.NotApplied)]
    public void A_write_that_may_use_the_reserve_is_logged_only_if_the_followers_can_take_it(
        int freeKilobytes,
        Outcome? failure
    )
    {
        Fill("node2", "node3");
        WriteUntilRefused();
        foreach (var node in (string[])["node2", "node3"])
            _trio.Disks[node].CapacityBytes = _trio.Disks[node].UsedBytes + (freeKilobytes << 10);
        _trio.Pass(500);

        KeyWrite[] large = [.. Enumerable.Range(0, 8).Select(key => RangeRig.Put($"k{key}", Value))];
        var write = _leader.WriteAsync(new RangeWrite(large, _leader.Descriptor.Generation) { MayUseReserve = true });

        var refusal = _trio.Run(write.AsTask()).Failure;
        Assert.Equal(failure, refusal?.Outcome);
        Assert.True(refusal is null or { Code: ErrorCode.Unavailable }, $"{refusal}");
        Assert.Equal(_written, _trio.Run(_leader.Retention.RaiseThresholdAsync(_written)));
    }

    [Fact, OnlyInCi]
    public void A_full_follower_that_has_fallen_behind_gets_a_snapshot_without_the_garbage()
    {
        Fill("node3");
        _trio.Disks["node3"].CapacityBytes -= 1 << 20; // it has used its share of the reserve
        var last = default(Timestamp);
        for (var write = 0; write < 1200; write++)
            last = Write(_trio, _leader, "k", Value).Version;
        _trio.Pass(500);
        Assert.False(_leader.IsCaughtUp(_trio.Replicas["node3"].Id));

        _trio.Run(_leader.Retention.RaiseThresholdAsync(last));
        for (var round = 0; round < 3; round++)
        {
            while (!_leader.Replica.CollectGarbageSlice(1000)) { }
            if (_leader.Replica.ShouldCheckpoint())
                _leader.Replica.Checkpoint(TestContext.Current.CancellationToken);
            _trio.Pass(2000);
        }

        Assert.Equal(_leader.Replica.AppliedLsn, _trio.Replicas["node3"].Replica.AppliedLsn);
    }

    [Fact]
    public void An_erasure_reaches_the_followers()
    {
        Assert.Null(_trio.Run(_leader.Retention.EraseAsync(_written)));
        _trio.Pass(500);

        Assert.All(_trio.Replicas.Values, each => Assert.True(each.Replica.HasGarbageToErase));
    }

    private void Fill(params string[] nodes)
    {
        foreach (var node in nodes)
            _trio.Disks[node].CapacityBytes = _trio.Disks[node].UsedBytes + _leader.Replica.Log.ReservedFreeBytes;
    }

    private Failure WriteUntilRefused() =>
        Enumerable.Range(0, 20).Select(_ => Write(_trio, _leader, "k", Value).Failure).OfType<Failure>().First();

    private Timestamp RaiseBetweenWrites(Timestamp threshold)
    {
        _ = _trio.Begin(_leader, RangeRig.Put("k", Value));
        var raising = _leader.Retention.RaiseThresholdAsync(threshold);
        _ = _trio.Begin(_leader, RangeRig.Put("k", Value));
        return _trio.Run(raising);
    }
}
