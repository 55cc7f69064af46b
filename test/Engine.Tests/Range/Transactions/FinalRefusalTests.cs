using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>A refusal after an unanswered attempt holds for that attempt too, or does not say that it does.</summary>
public sealed class FinalRefusalTests
{
    private static readonly IdempotencyStamp First = new("once", 4711, default);
    private static readonly IdempotencyStamp Second = First with { FollowsUnanswered = true };
    private static readonly KeyWrite DeleteIfExists = RangeRig.Delete("job", new(ConditionKind.Exists, default));

    private readonly ParticipantRig _rig = new();

    /// <summary>Steps in before a refusal is stored. A failure is the answer instead of the range's.</summary>
    private Func<Failure?> _beforeStoring = () => null;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_late_attempt_gets_the_refusal_also_from_a_checkpoint()
    {
        var refused = (await WriteAsync(Second)).Failure!;
        Assert.Equal((ErrorCode.VersionMismatch, true), (refused.Code, refused.IsFinal));
        _rig.Range.Write(RangeRig.Put("job", "new"));
        _rig.Range.Replica.Checkpoint(Token);
        _rig.Restart();

        var late = (await WriteAsync(First)).Failure!;

        Assert.Equal((ErrorCode.VersionMismatch, true, Timestamp.Zero), (late.Code, late.IsFinal, late.CurrentVersion));
        Assert.Equal("new", _rig.Value("job"));
    }

    [Fact]
    public async Task A_node_that_knows_no_stored_refusals_cannot_apply_the_late_attempt()
    {
        await WriteAsync(Second);
        _rig.Range.Write(RangeRig.Put("job", "new"));

        Assert.Equal(ErrorCode.IdempotencyMismatch, Send(First).Failure!.Code);
        Assert.Equal("new", _rig.Value("job"));
    }

    [Fact]
    public async Task The_refusal_of_a_first_attempt_is_not_stored()
    {
        Assert.False((await WriteAsync(First)).Failure!.IsFinal);
        _rig.Range.Write(RangeRig.Put("job", "new"));

        Assert.Null((await WriteAsync(First)).Failure);
    }

    [Fact]
    public async Task An_attempt_that_comes_between_the_refusal_and_its_record_gives_its_answer()
    {
        WriteResult? late = null;
        _beforeStoring = () =>
        {
            _rig.Range.Write(RangeRig.Put("job", "new"));
            late = Send(First);
            return null;
        };

        var result = await WriteAsync(Second);

        Assert.Equal((null, true, late!.Version), (result.Failure, result.IsRepeated, result.Version));
    }

    [Theory]
    [InlineData(ErrorCode.InvalidRequest, Outcome.NotApplied, ErrorCode.VersionMismatch)]
    [InlineData(ErrorCode.MemoryFull, Outcome.NotApplied, ErrorCode.Unavailable)]
    [InlineData(ErrorCode.OutcomeUnknown, Outcome.Unknown, ErrorCode.Unavailable)]
    public async Task A_refusal_that_is_not_stored_is_not_final(ErrorCode code, Outcome outcome, ErrorCode answered)
    {
        _beforeStoring = () => new(code, outcome, "not stored");

        var refused = (await WriteAsync(Second)).Failure!;

        Assert.Equal((answered, false), (refused.Code, refused.IsFinal));
    }

    [Fact]
    public async Task Another_request_with_the_key_gets_neither_the_refusal_nor_an_effect()
    {
        await WriteAsync(Second);

        var other = (await WriteAsync(Second with { RequestHash = 1 })).Failure!;

        Assert.Equal((ErrorCode.IdempotencyMismatch, false), (other.Code, other.IsFinal));
    }

    [Fact]
    public async Task A_late_transaction_gets_the_failed_checks_and_the_reads()
    {
        _rig.Range.Write(RangeRig.Put("read", "then"));
        var refused = await TransactAsync(Second);
        _rig.Range.Write(RangeRig.Put("job", "new"), RangeRig.Put("read", "now"));

        var late = await TransactAsync(First);

        Assert.All([refused, late], result =>
        {
            Assert.Equal(
                (false, true, refused.CommitTimestamp),
                (result.Committed, result.IsFinal, result.CommitTimestamp)
            );
            Assert.Equal([1], result.FailedChecks);
            Assert.Equal("then"u8.ToArray(), Assert.Single(result.Reads).Item!.Value.Value.ToArray());
        });
        Assert.Null(_rig.Value("done"));
    }

    [Fact]
    public async Task A_refusal_whose_reads_do_not_fit_is_final_all_the_same()
    {
        _rig.Range.Write(RangeRig.Put("read", new string('x', 1024)));
        Assert.True((await TransactAsync(Second, reads: TransactionLimits.MaxIdempotencyAnswerBytes / 1024)).IsFinal);
        _rig.Range.Write(RangeRig.Put("job", "new"), RangeRig.Put("read", "small"));

        var late = (await TransactAsync(First)).Failure!;

        Assert.Equal((Outcome.NotApplied, true), (late.Outcome, late.IsFinal));
        Assert.Null(_rig.Value("done"));
    }

    [Fact]
    public void A_write_with_neither_keys_nor_a_stamp_is_refused() =>
        Assert.Equal(ErrorCode.InvalidRequest, _rig.Write(new RangeWrite([], Generation: 1)).Failure!.Code);

    private WriteResult Send(IdempotencyStamp stamp) =>
        _rig.Write(new RangeWrite([DeleteIfExists], Generation: 1) { Idempotency = stamp });

    private ValueTask<WriteResult> WriteAsync(IdempotencyStamp stamp) =>
        For(stamp).WriteAsync(() => new(Send(stamp)), Token);

    private ValueTask<TransactResult> TransactAsync(IdempotencyStamp stamp, int reads = 1)
    {
        var request = new TransactRequest
        {
            Checks =
            [
                new("", "read"u8.ToArray(), CheckKind.Exists, default, default),
                new("", "job"u8.ToArray(), CheckKind.Exists, default, default),
            ],
            Reads =
            [
                .. Enumerable.Repeat(
                    new TransactRead("", "read"u8.ToArray(), IsScan: false, End: null, Limit: 1),
                    reads
                ),
            ],
            Writes = [new("", RangeRig.Put("done", "1"), Increment: null)],
            Idempotency = stamp,
        };
        return For(stamp).TransactAsync(() => new(_rig.Transact(request)), Token);
    }

    private FinalRefusal For(IdempotencyStamp stamp) =>
        new(new OneRange(this), stamp, [("", DeleteIfExists.Key)], new(TimeProvider.System, Hanging.Limit));

    private sealed class OneRange(FinalRefusalTests test) : IRefusalRanges
    {
        public Failure? FindLostKeys(string name) => null;

        public ValueTask<WriteResult> StoreAsync(
            IdempotencyStamp refusal,
            string keyspace,
            IReadOnlyList<ReadOnlyMemory<byte>> keys,
            TimeBudget budget,
            CancellationToken cancellationToken
        ) =>
            new(
                test._beforeStoring() is { } failure
                    ? WriteResult.Failed(failure)
                    : test._rig.Write(new RangeWrite([], Generation: 1) { Idempotency = refusal })
            );
    }
}
