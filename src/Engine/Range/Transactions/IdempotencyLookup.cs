using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Finds out whether a refused one-request transaction is a repetition. The present state must not judge a request that
/// has taken effect, and only one of its ranges stores the idempotency key. The question to that range is a
/// commit without writes, which locks and logs nothing.
/// </summary>
internal static class IdempotencyLookup
{
    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(250));

    /// <summary>
    /// Returns the request's original answer if it has one, and otherwise <paramref name="result"/>. Without an answer
    /// of the range, the client must try again.
    /// </summary>
    public static async ValueTask<TransactResult> PreferOriginalAsync(
        CoordinatorContext context,
        TransactRequest request,
        TransactResult result,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        if (
            request is not { Idempotency: not null, Writes.Count: > 0 }
            || result.Committed
            || result.Failure
                is { Outcome: not Outcome.NotApplied }
                    or { Code: ErrorCode.IdempotencyMismatch or ErrorCode.IdempotencyInProgress }
        )
            return result;

        // The range may have logged the abort of the attempt's own id.
        var id = context.NewId(context.Clock.Now(), request.Owner);
        return await AskAsync(context, request, id, budget).WaitAsync(cancellationToken) switch
        {
            { Repeated: { } repeated } => await AnswerOfAsync(context, request, repeated, id, budget)
                .WaitAsync(cancellationToken),
            { Failure: null } => result,
            _ when result.Failure is { Retryable: true } => result,
            { Failure: { Outcome: Outcome.NotApplied } failure } => TransactResult.Failed(failure),
            _ => TransactResult.Failed(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    "it is unknown whether the same request has already taken effect; try again"
                )
            ),
        };
    }

    /// <summary>Returns a stored answer. If that is an <see cref="AnswerPointer"/>, it asks the anchor.</summary>
    public static async Task<TransactResult> AnswerOfAsync(
        CoordinatorContext context,
        TransactRequest request,
        IdempotencyRecord stored,
        TransactionId id,
        TimeBudget budget
    )
    {
        if (AnswerPointer.Decode(stored.Answer.Span) is not { } pointer)
            return RepeatedAnswers.OfTransaction(stored, id);
        var question = request with
        {
            Writes = [request.Writes[pointer.Write]],
            Idempotency = pointer.AtAnchor(request.Idempotency!),
        };
        for (var failed = 1; ; failed++)
        {
            var found = await AskAsync(context, question, context.NewId(context.Clock.Now(), request.Owner), budget);
            if (found.Repeated is { } whole)
                return RepeatedAnswers.OfTransaction(whole, id);
            if (found.Failure is not { } failure)
                return TransactResult.Failed(RepeatedAnswers.Dropped(stored));
            if (await budget.TryPauseAsync(Pauses.After(failed, context.Jitter())))
                continue;

            // With this outcome clients ask again.
            var detail = $"the request took effect at {stored.Version}; retry it for its response: {failure.Detail}";
            return TransactResult.Failed(
                Failure.Unknown(ErrorCode.OutcomeUnknown, detail) with
                {
                    Transaction = pointer.Transaction,
                }
            );
        }
    }

    private static async Task<RangeCommitResult> AskAsync(
        CoordinatorContext context,
        TransactRequest request,
        TransactionId id,
        TimeBudget budget
    )
    {
        var keys = FinalRefusal
            .KeysOf(request)
            .GroupBy(write => write.Keyspace, write => write.Key, StringComparer.Ordinal)
            .MinBy(keyspace => keyspace.Key, StringComparer.Ordinal)!;
        var (routes, failure) = await context.FindKeyspaceAsync(keys.Key, budget.Left, CancellationToken.None);
        if (routes is not { Keyspace.Family: KeyspaceFamily.Strong })
            return failure is null or { Code: ErrorCode.KeyspaceNotFound } ? new() : RangeCommitResult.Failed(failure);
        var first = keys.Select(key => RoutingKey.Of(routes.Keyspace.Partitioning, key)).Min(KeyComparer.Instance);
        var work = new TransactionWork
        {
            Transaction = id,
            ReadTimestamp = id.Began,
            Deadline = TransactionDeadline.Of(id),
            Generation = 0,
            ReadKeys = [first], // so the range refuses if a split has taken the stamp elsewhere
            Idempotency = request.Idempotency,
        };
        return await context.Ranges.CommitAsync(routes.Find(first.Span).Id, new(work, [], Timestamp.Zero), budget.Left);
    }
}
