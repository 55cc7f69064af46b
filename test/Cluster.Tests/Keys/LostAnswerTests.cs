using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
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
    public async Task A_refusal_of_the_repetition_does_not_make_the_first_attempt_certain()
    {
        Leader.Refusals.Enqueue(Lost);
        Leader.Refusals.Enqueue(Failure.NotApplied(ErrorCode.VersionMismatch, "it has another version"));
        Assert.Equal(Lost, (await WriteAsync(Stamp)).Failure);
        Assert.Equal(2, Leader.Writes.Count);
    }

    [Fact]
    public async Task Without_one_it_is_not_written_twice()
    {
        Leader.Refusals.Enqueue(Lost);
        Assert.Equal(Lost, (await WriteAsync(null)).Failure);
        Assert.Single(Leader.Writes);
    }

    private async Task<WriteResult> WriteAsync(IdempotencyStamp? stamp)
    {
        await _ranges.Cache.RefreshAsync(TestContext.Current.CancellationToken);
        var write = new KeyWrite("a"u8.ToArray(), WriteKind.Put, "1"u8.ToArray(), "", default, null);
        return await _ranges.PassTimeAsync(_ranges.Keys.WriteAsync("wide", write, new WriteOptions(WriteLevel.Quorum, stamp), Hanging.Limit, TestContext.Current.CancellationToken).AsTask());
    }
}
