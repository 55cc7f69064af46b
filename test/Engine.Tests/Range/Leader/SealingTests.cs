using GrainDb.Engine.Ranges;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation;

namespace GrainDb.Engine.Tests.Leader;

/// <summary>What keeps a range from being sealed, and what a sealed one answers.</summary>
public sealed class SealingTests
{
    private readonly ParticipantRig _rig = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_sealed_range_serves_nothing_also_after_a_restart(bool hasCheckpoint)
    {
        _rig.Range.Write(RangeRig.Put("a", "1"));
        _rig.Range.Write(RangeRig.Delete("a"));
        var threshold = Collect(TimeSpan.FromSeconds(1));
        var read = _rig.Read("a").ReadTimestamp;
        Assert.True(_rig.Range.Leader.MaySeal);

        Assert.Null(Seal());
        Assert.Equal(ErrorCode.RangeMoved, _rig.Range.Write(RangeRig.Put("a", "2")).Failure!.Code);
        var seal = _rig.Range.Replica.Seal!;
        Assert.Equal((true, threshold), (seal.At > read, seal.Threshold));
        if (hasCheckpoint)
            _rig.Range.Replica.Checkpoint(CancellationToken.None);
        _rig.Restart();

        Assert.Equal((ErrorCode.RangeMoved, seal), (_rig.Range.StartFailure!.Code, _rig.Range.Replica.Seal));
        Assert.Equal(ErrorCode.RangeMoved, ReadAsFollower().Failure!.Code);
    }

    [Fact]
    public void A_follower_that_ignores_the_seal_is_noticed()
    {
        using var made = DeliberateErrors.Make(typeof(MergingFaults), nameof(MergingFaults.FollowAfterSeal));
        Assert.Null(Seal());
        Assert.Null(ReadAsFollower().Failure);
    }

    [Theory]
    [InlineData(nameof(MergingFaults.SealWithProposal), false)]
    [InlineData(nameof(MergingFaults.SealWithProposal), true)]
    [InlineData(nameof(MergingFaults.SealPrepared), false)]
    [InlineData(nameof(MergingFaults.SealPrepared), true)]
    [InlineData(nameof(MergingFaults.SealUnsettled), false)]
    [InlineData(nameof(MergingFaults.SealUnsettled), true)]
    [InlineData(nameof(MergingFaults.SealWithTombstones), false)]
    [InlineData(nameof(MergingFaults.SealWithTombstones), true)]
    [InlineData(nameof(MergingFaults.SealWithResults), false)]
    [InlineData(nameof(MergingFaults.SealWithResults), true)]
    public void Only_a_deliberate_error_seals_a_range_that_has_something(string error, bool isMade)
    {
        using var made = DeliberateErrors.Make(typeof(MergingFaults), isMade ? error : null);
        switch (error)
        {
            case nameof(MergingFaults.SealWithProposal):
                _ = _rig.Range.Begin(RangeRig.Put("a", "1"));
                break;
            case nameof(MergingFaults.SealPrepared):
                _rig.Prepared(RangeRig.Put("a", "1"));
                break;
            case nameof(MergingFaults.SealUnsettled):
                Assert.Null(_rig.CommitForOthers(_rig.Work(_rig.NewId(), _rig.Now, RangeRig.Put("a", "1"))).Failure);
                DeleteAndCollect(TimeSpan.FromHours(1));
                break;
            case nameof(MergingFaults.SealWithTombstones):
                _rig.Range.Write(RangeRig.Put("a", "1"));
                _rig.Range.Write(RangeRig.Delete("a"));
                break;
            default:
                _rig.Write(new([RangeRig.Put("a", "1")], Generation: 1) { Idempotency = new("once", 1, default) });
                DeleteAndCollect(TimeSpan.FromHours(1));
                break;
        }

        var failure = Seal();

        Assert.Equal((isMade, isMade), (failure is null, _rig.Range.Replica.Seal is not null));
        if (!isMade)
            Assert.Null(_rig.Prepare(_rig.Work(_rig.NewId(), _rig.Now, RangeRig.Put("b", "1"))).Failure);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_commit_and_the_id_of_a_write_keep_a_range_until_they_are_forgotten(bool isTransaction)
    {
        if (isTransaction)
            _rig.Commit(_rig.Work(_rig.NewId(), _rig.Now, RangeRig.Put("a", "1")));
        else
            _rig.Write(new([RangeRig.Put("a", "1")], Generation: 1) { Id = new(_rig.Now, Sender: 1) });

        DeleteAndCollect(TimeSpan.FromSeconds(1));
        Assert.False(_rig.Range.Leader.MaySeal);
        Collect(TimeSpan.FromMinutes(3));
        Assert.True(_rig.Range.Leader.MaySeal);
    }

    [Fact]
    public void A_seal_waits_for_a_lock_and_lies_above_every_transaction_that_the_range_refuses()
    {
        var (reader, early) = (_rig.NewId(), _rig.NewId(TimeSpan.FromMilliseconds(-200)));
        _rig.PreparedAt(_rig.Work(reader, reader.Began) with { ReadKeys = ["a"u8.ToArray()] });
        _rig.Fence(early);

        var sealing = _rig.Range.Leader.SealAsync();
        var late = _rig.Prepare(_rig.Work(_rig.NewId(), _rig.Now, RangeRig.Put("b", "1")));
        _rig.Resolve(reader, _rig.Now);
        _rig.Range.Pass(TimeSpan.FromMilliseconds(100));

        Assert.Equal(ErrorCode.Unavailable, late.Failure!.Code);
        Assert.Null(Finish(sealing));
        Assert.True(_rig.Range.Replica.Seal!.At > early.Began);
    }

    [Fact]
    public void An_idle_range_tells_the_threshold_that_empties_it()
    {
        _rig.Range.Write(RangeRig.Put("a", "1"));
        Assert.Null(_rig.Range.Replica.FindEmptyingThreshold());
        var deleted = _rig.Range.Write(RangeRig.Delete("a")).Version;
        Assert.Equal(deleted, _rig.Range.Replica.FindEmptyingThreshold());
    }

    private void DeleteAndCollect(TimeSpan after)
    {
        _rig.Range.Write(RangeRig.Delete("a"));
        Collect(after);
        Assert.Equal(0, _rig.Range.Replica.GetFigures().Versions);
    }

    private Timestamp Collect(TimeSpan after)
    {
        _rig.Range.Time.Advance(after);
        var threshold = _rig.Flushed(_rig.Range.Leader.Retention.RaiseThresholdAsync(_rig.Now.Previous));
        _rig.Range.Replica.CollectGarbageSlice(int.MaxValue);
        return threshold;
    }

    private Failure? Seal() => Finish(_rig.Range.Leader.SealAsync());

    private Failure? Finish(Task<Failure?> sealing)
    {
        for (var round = 0; round < 100 && !sealing.IsCompleted; round++)
            _rig.Range.Pass(TimeSpan.FromMilliseconds(100));
        return sealing.Answered();
    }

    private ReadResult ReadAsFollower()
    {
        var follower = new FollowerReader(
            _rig.Range.Acceptor,
            RangeRig.Descriptor,
            KeyspacePartitioning.Range,
            "node1",
            "local"
        );
        var read = new RangeRead("a"u8.ToArray(), default, Generation: 1)
        {
            Consistency = new() { Level = ReadLevel.Eventual },
        };
        return follower.ReadAsync(read).AsTask().Answered();
    }
}
