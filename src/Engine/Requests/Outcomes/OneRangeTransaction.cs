using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>
/// Sends a one-request transaction to the leader of its only range, and repeats it under the same id.
/// <para>
/// Invariant: the answer holds for all attempts. A refusal leaves no trace in the range, so it says nothing of an
/// earlier attempt that is still on its way, or whose commit the range has forgotten. The range must first decide.
/// </para>
/// </summary>
internal sealed class OneRangeTransaction(
    CoordinatorContext context,
    ICatalog catalog,
    RangeRouter router,
    TransactRequest request,
    TimeBudget budget
)
{
    private const string Late = "got no response in time";

    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(250));

    private TransactionId _id = context.NewId(context.Clock.Now(), request.Owner);
    private State _state = State.Certain;

    /// <summary>Where the last attempt went; null if the transaction had no single range then.</summary>
    private (KeyspaceMap Map, RangeDescriptor Range)? _route;

    /// <summary>The range that got the last attempt without an answer.</summary>
    private RangeId _doubted;

    /// <summary>When the keyspace of that range was created.</summary>
    private Timestamp _doubtedKeyspace;

    /// <summary>The commit of an attempt without an answer, once the range has told of it.</summary>
    private Timestamp _commit;

    /// <summary>Set with <see cref="State.Answered"/>.</summary>
    private TransactResult? _answer;

    private enum State
    {
        /// <summary>No attempt so far has had an effect, or can still have one.</summary>
        Certain,

        /// <summary>An attempt got no answer. It may have committed, or may still commit.</summary>
        InDoubt,

        /// <summary>
        /// A split has spread the transaction over several ranges, and no attempt can have an effect.
        /// </summary>
        Spread,

        Answered,
    }

    public async Task<TransactResult> RunAsync(CancellationToken cancellationToken)
    {
        for (var failed = 1; ; failed++)
        {
            var result = await router.RunAsync(
                request.Writes.Count > 0 ? RequestKind.Step : RequestKind.Read,
                SendAsync,
                budget.Left,
                cancellationToken,
                _ => [_route?.Range]
            );
            _state =
                result.Failure is { Outcome: Outcome.Applied } ? Answer(result)
                : result is { Failure: null, Committed: true } ? Answer(Completed(result))
                : _state == State.Certain ? WhileCertain(result)
                : await WhileInDoubtAsync(result, cancellationToken);
            if (_state == State.Answered)
                return _answer!;
            if (_state == State.Spread)
                return await new OneRequestTransaction(context, request).RunAsync(budget.Left, cancellationToken);
            if (!await budget.TryPauseAsync(Pauses.After(failed, context.Jitter()), cancellationToken))
                return _state == State.Certain ? ToUser(result) : GiveUp(Late);
        }
    }

    /// <summary>Returns an empty result if the transaction has no single range in this view.</summary>
    private ValueTask<TransactResult> SendAsync(CatalogSnapshot view)
    {
        _route = TransactRoute.Find(view, request);

        // A later keyspace of the same name does not know the earlier attempts.
        if (_state == State.InDoubt && _route?.Map.Keyspace.CreatedAt != _doubtedKeyspace)
            _route = null;
        if (_route is not var (map, range))
            return new(new TransactResult());
        var sent = TransactRoute.ToRange(request, map, catalog.GuardRepetition(request.Idempotency, range.Keyspace));
        return router
            .Leader(range.Id)
            .TransactAsync(new RangeTransact(sent, _id, TransactionDeadline.Of(_id), range.Generation));
    }

    private State WhileCertain(TransactResult result)
    {
        switch (result.Failure)
        {
            case null:
                return _route is null ? State.Spread : Answer(Completed(result));
            case { Outcome: Outcome.Unknown, RetryAfter: not null }:
                // The leader has the record of an earlier request, and cannot commit it for lack of room.
                return Answer(result);
            case { Outcome: Outcome.Unknown } when _route is { } route:
                (_doubted, _doubtedKeyspace) = (route.Range.Id, route.Map.Keyspace.CreatedAt);
                return State.InDoubt;
            case { Code: ErrorCode.TransactionExpired }:
                // The id is aborted. Or the range's timestamps are far ahead, and this node's soon follow.
                _id = context.NewId(context.Clock.Now(), request.Owner);
                return State.Certain;
            case var failure:
                return MayRetrySucceed(failure) ? State.Certain : Answer(ToUser(result));
        }
    }

    private async ValueTask<State> WhileInDoubtAsync(TransactResult result, CancellationToken cancellationToken)
    {
        // The half of a split range knows the commits of the whole, and the old range takes no attempt for its keys.
        _doubted = _route?.Range.Id ?? _doubted;
        if (result.Failure is { Outcome: Outcome.Unknown })
            return State.InDoubt;
        if (context.UnreachableRegionOf(_doubted) is { } region)
            return Answer(GiveUp($"may be committed, and no node of region {region} responds"));
        if (result.Failure is { } failure && MayRetrySucceed(failure))
            return State.InDoubt;
        var isExpired = result.Failure is { Code: ErrorCode.TransactionExpired };
        if (isExpired && RoutingFaults.TrustExpiry)
            return Answer(result);

        // A check that does not hold is a refusal too: it may have held for the attempt that got no answer.
        var abort = new RangeDecide(_id, TransactionDeadline.Of(_id), Aborts: true, IsPrepared: false);
        var deciding = context.Ranges.DecideAsync(_doubted, abort, budget.Left);
        switch (await deciding.AsTask().WaitAsync(cancellationToken))
        {
            case { Failure: null, Outcome.IsZero: true }:
                return WhileCertain(result);
            case { Failure: null, Outcome: { } commit }:
                // Another attempt also gets what the transaction has read.
                _commit = commit;
                return _route is null ? Answer(CommittedAt(commit)) : State.InDoubt;
            default:
                return isExpired ? Answer(GiveUp(Late)) : State.InDoubt;
        }
    }

    private State Answer(TransactResult answer)
    {
        _answer = answer;
        return State.Answered;
    }

    /// <summary>
    /// Answers that the outcome is unknown, unless the commit is known. The range is told of an abort, so a client that
    /// asks for the transaction need not wait for its deadline.
    /// </summary>
    private TransactResult GiveUp(string why)
    {
        if (!_commit.IsZero)
            return CommittedAt(_commit);
        _ = context.Resolutions.ResolveAsync(new Resolution(_id, Timestamp.Zero), [_doubted]);
        var unknown = Failure.Unknown(ErrorCode.OutcomeUnknown, $"transaction {_id} {why}; ask for it");
        return TransactResult.Failed(unknown with { Transaction = _id });
    }

    private static bool MayRetrySucceed(Failure failure) =>
        failure.Code is ErrorCode.TransactionConflict or ErrorCode.IdempotencyInProgress;

    private TransactResult CommittedAt(Timestamp commit) =>
        Completed(
            new TransactResult
            {
                Committed = true,
                CommitTimestamp = commit,
                Transaction = _id,
            }
        );

    /// <summary>A range that is asked again tells when it committed, and nearly always what was read.</summary>
    private TransactResult Completed(TransactResult result)
    {
        context.Clock.TryReceive(result.CommitTimestamp);
        // Packed writes have no results of their own.
        var hasIncrements = request.Writes is PackedWrites || result.Increments.Count == request.Writes.Count;
        if (!result.Committed || (result.Reads.Count == request.Reads.Count && hasIncrements))
            return result;
        if (request.Reads.Count == 0 && request.Writes.All(write => write.IsPlain))
            return result with { Increments = new long?[request.Writes.Count] };
        return RepeatedAnswers.Lost(result.Transaction, result.CommitTimestamp);
    }

    /// <summary>The failure of a result, with the user's keys in place of routing keys.</summary>
    private TransactResult ToUser(TransactResult failed) =>
        TransactResult.Failed(
            _route is { } route ? ConflictKeys.ToUser(failed.Failure!, route.Map.Keyspace) : failed.Failure!
        );
}
