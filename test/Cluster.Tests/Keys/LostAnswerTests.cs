using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Keys;

/// <summary>A write whose leader died before it answered.</summary>
public sealed class LostAnswerTests
{
    private static readonly IdempotencyStamp Stamp = new("k", 1, default);
    private static readonly Failure Lost = Failure.Unknown(ErrorCode.OutcomeUnknown, "the leader is gone");

    private readonly FakeRanges _ranges = new("n1");

    private FakeLeader Leader => _ranges.Leader(FakeRanges.Left);

    [Fact]
    public async Task With_an_idempotency_key_the_range_is_asked_again_and_tells()
    {
        Leader.Refusals.Enqueue(Lost);
        Leader.Refusals.Enqueue(Failure.NotApplied(ErrorCode.Unavailable, "nobody leads"));
        var result = await WriteAsync(Stamp);
        Assert.Equal((null, FakeLeader.Now), (result.Failure, result.Version));
        Assert.All(Leader.Writes, write => Assert.Equal(Stamp, write.Idempotency));
    }

    [Fact]
    public async Task A_refusal_that_the_range_has_not_logged_does_not_make_the_first_attempt_certain()
    {
        Leader.Refusals.Enqueue(Lost);
        Leader.Refusals.Enqueue(Failure.NotApplied(ErrorCode.InvalidRequest, "it is out of bounds"));
        Assert.Equal(Lost, (await WriteAsync(Stamp)).Failure);
        Assert.Equal(2, Leader.Writes.Count);
    }

    [Fact]
    public async Task Without_one_it_is_repeated_under_an_id()
    {
        Leader.Refusals.Enqueue(Failure.NotApplied(ErrorCode.Unavailable, "nobody leads"));
        Leader.Refusals.Enqueue(Lost);
        Assert.Null((await WriteAsync(null)).Failure);
        Assert.Equal([false, false, true], Leader.Writes.Select(write => write.IsRepetition));
        Assert.False(Assert.Single(Leader.Writes.Select(write => write.Id).Distinct()).IsNone);
    }

    [Fact]
    public async Task A_leader_on_another_node_that_cannot_use_the_id_gets_the_write_without_one()
    {
        Leader.RefusesIds = true;
        Assert.Null((await WriteAsync(null)).Failure);
        Assert.Equal([false, true], Leader.Writes.Select(write => write.Id.IsNone));
    }

    [Fact]
    public async Task It_is_not_repeated_in_a_later_keyspace_of_the_same_name()
    {
        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken);
        Leader.Refusals.Enqueue(Lost);
        var writing = Begin(null);
        _ranges.Meta.Recreate(new RangeId(9), createdAt: new Timestamp(500));
        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken);

        Assert.Equal(Lost, (await _ranges.PassTimeAsync(writing)).Failure);
        Assert.Empty(_ranges.Leader(new RangeId(9)).Writes);
    }

    private async Task<WriteResult> WriteAsync(IdempotencyStamp? stamp)
    {
        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken);
        return await _ranges.PassTimeAsync(Begin(stamp));
    }

    private Task<WriteResult> Begin(IdempotencyStamp? stamp)
    {
        var write = new KeyWrite("a"u8.ToArray(), WriteKind.Put, "1"u8.ToArray(), "", default, null);
        return _ranges
            .Keys.WriteAsync(
                "wide",
                write,
                new WriteOptions(WriteLevel.Quorum, stamp),
                Hanging.Limit,
                TestContext.Current.CancellationToken
            )
            .AsTask();
    }
}
