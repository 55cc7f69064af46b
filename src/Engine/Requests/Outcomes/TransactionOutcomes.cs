using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>
/// Decides what the client of an interactive transaction is told, on any node. A coordinator that is asked again gives
/// the same answer. If it is lost, the ranges tell (<see cref="TransactionSearch"/>).
/// </summary>
internal sealed class TransactionOutcomes(
    Coordinators coordinators,
    TransactionSearch search,
    INodes nodes,
    ICatalog catalog,
    TimeProvider time
)
{
    /// <summary>Before a coordinator that did not answer is asked again.</summary>
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    public Task<CommitResult> CommitAsync(
        TransactionId transaction,
        string? apiKeyId,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        CommitAsync(
            new(transaction, CoordinatorVerb.Commit) { Idempotency = idempotency },
            apiKeyId,
            timeout,
            cancellationToken
        );

    public async Task<CommitResult> CommitAsync(
        CoordinatorCall commit,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var transaction = commit.Transaction;

        // This node's view may be outdated. And only a present one proves that no earlier request has committed the
        // transaction through another node.
        if (FindRefusal(commit, catalog.Current) is not null)
        {
            try
            {
                if (FindRefusal(commit, await catalog.RefreshAsync(cancellationToken)) is { } refusal)
                    return CommitResult.Failed(refusal);
            }
            catch (GrainDbException unread)
            {
                return CommitResult.Failed(unread.Failure);
            }
        }

        var fence = new WriteFence(catalog, awaitsCopies: false);
        if (fence.Refusal is not null)
            // An earlier request may have committed it.
            return CommitResult.Failed(WriteFence.Doubt with { Transaction = transaction });
        var budget = new TimeBudget(time, timeout);
        var unanswered = UnknownOf(transaction, "the transaction's node did not respond in time; it may be committed");
        while (true)
        {
            var call = coordinators.AskAsync<CommitResult>(commit, budget, cancellationToken);
            var result = await AnswerOfAsync(transaction, call, unanswered, ifSilent: Lost(transaction));
            if (result.Failure is not { Code: ErrorCode.TransactionNotFound or ErrorCode.OutcomeUnknown } failure)
                return fence.Confirm(result);

            var isLost = failure.Code == ErrorCode.TransactionNotFound;
            var found = isLost
                ? await search.FindLostAsync(transaction, apiKeyId, budget.Left, cancellationToken)
                : await search.FindDecisionAsync(transaction, apiKeyId, budget.Left, cancellationToken);
            if (found is { Status: TransactionStatus.Committed })
                return fence.Confirm(new CommitResult { CommitTimestamp = found.CommitTimestamp });
            if (found is { Status: TransactionStatus.Aborted })
                return CommitResult.Failed(Over(transaction));
            if (isLost)
                return found is not null ? CommitResult.Failed(NodeIsGone(transaction))
                    : search.IsForgotten(transaction) || search.MayHaveBegun(transaction)
                        ? CommitResult.Failed(Forgotten(transaction))
                    : result;

            // Only a node that did not answer is worth waiting for in a cut. Otherwise the region of the coordinator or
            // of the anchor is unreachable.
            if (
                (nodes.Health.IsAnyCutOff && !ReferenceEquals(failure, unanswered))
                || !await budget.TryPauseAsync(RetryPause, cancellationToken)
            )
                return result;
        }
    }

    public async Task<Failure?> RollbackAsync(
        TransactionId transaction,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var unanswered = UnknownOf(transaction, "the transaction's node did not respond in time");
        while (true)
        {
            var call = coordinators.AskAsync<Failure?>(
                new(transaction, CoordinatorVerb.Rollback),
                budget,
                cancellationToken
            );
            var failure = await AnswerOfAsync(transaction, call, unanswered, ifSilent: Lost(transaction));
            if (
                failure is { Code: ErrorCode.OutcomeUnknown }
                && !coordinators.IsCutOff(transaction)
                && await budget.TryPauseAsync(RetryPause, cancellationToken)
            )
                continue;

            if (failure is not { Code: ErrorCode.TransactionNotFound } || !search.MayHaveBegun(transaction))
                return failure;
            return await search.FindLostAsync(transaction, apiKeyId, budget.Left, cancellationToken) switch
            {
                { Status: TransactionStatus.Committed } => new Failure(
                    ErrorCode.TransactionExpired,
                    Outcome.Applied,
                    $"transaction {transaction} is committed"
                ),
                { Status: TransactionStatus.Unknown } => NodeIsGone(transaction),
                null => Forgotten(transaction),
                _ => null,
            };
        }
    }

    /// <summary>Makes a call to the coordinator that has no effect.</summary>
    public async Task<T> ReadAsync<T>(CoordinatorCall read, TimeSpan timeout, CancellationToken cancellationToken)
        where T : IFailable<T>
    {
        var transaction = read.Transaction;
        var call = coordinators.AskAsync<T>(read, new(time, timeout), cancellationToken);
        var unanswered = Failure.NotApplied(ErrorCode.Unavailable, "the transaction's node did not respond in time");
        var result = await AnswerOfAsync(transaction, call, unanswered, ifSilent: unanswered);
        return IsExpired(transaction, result.Failure) ? T.Failed(Over(transaction)) : result;
    }

    /// <summary>
    /// Makes a call that gives the coordinator a write. One without an answer has no effect if the coordinator is
    /// lost.
    /// </summary>
    public async Task<T> WriteAsync<T>(CoordinatorCall write, TimeSpan timeout, CancellationToken cancellationToken)
        where T : IFailable<T>?
    {
        var (transaction, budget) = (write.Transaction, new TimeBudget(time, timeout));
        var call = coordinators.AskAsync<T>(write, budget, cancellationToken);
        var unanswered = UnknownOf(
            transaction,
            "the transaction's node did not respond in time; the write may have been taken"
        );
        var result = await AnswerOfAsync(transaction, call, unanswered, ifSilent: unanswered);
        var isOver = result?.Failure is { Code: ErrorCode.OutcomeUnknown }
            ? await search.IsLostAsync(transaction, budget.Left, cancellationToken)
            : IsExpired(transaction, result?.Failure);
        return isOver ? T.Failed(Over(transaction)) : result;
    }

    /// <param name="call">The call to its coordinator.</param>
    /// <param name="unanswered">
    /// The failure if the call fails. The coordinator may have run by then, or by an earlier attempt, even if this call
    /// was rejected.
    /// </param>
    /// <param name="ifSilent">The failure if the coordinator's node is silent.</param>
    private async Task<T> AnswerOfAsync<T>(
        TransactionId transaction,
        Task<T> call,
        Failure unanswered,
        Failure ifSilent
    )
        where T : IFailable<T>?
    {
        try
        {
            return await call;
        }
        catch (CoordinatorSilentException)
        {
            return T.Failed(ifSilent);
        }
        catch (Exception exception) when (nodes.ToFailure(exception, unanswered) is { } failure)
        {
            if (failure.Code != ErrorCode.RegionUnreachable)
                return T.Failed(unanswered);
            var detail = $"transaction {transaction} runs in another region, and {failure.Detail}";
            return T.Failed((unanswered.Outcome == Outcome.NotApplied ? failure : unanswered) with { Detail = detail });
        }
    }

    /// <summary>An unknown but plausible id is reported as expired.</summary>
    private bool IsExpired(TransactionId transaction, Failure? failure) =>
        failure is { Code: ErrorCode.TransactionNotFound } && search.MayHaveBegun(transaction);

    /// <summary>
    /// A coordinator or a leader of 0.7.0 would commit without the check of <c>unchangedSince</c>, and such a
    /// coordinator without the changes of sagas.
    /// </summary>
    private static Failure? FindRefusal(CoordinatorCall commit, CatalogSnapshot? view)
    {
        if (commit is { Sagas: null, UnchangedSince.IsZero: true } || view?.AllNodesKnow(NodeRow.FormatOf080) == true)
            return FirstCopies.CheckWrite(view);
        var what = commit.Sagas is null ? "unchangedSince" : "a change of a saga in a transaction";
        return Failure.NotApplied(
            ErrorCode.InvalidRequest,
            $"{what} needs all nodes to run 0.8.0 or later; a begin returns takesRead when they do"
        );
    }

    /// <summary>
    /// A commit or a rollback gives up a transaction whose node is silent, like one whose node is gone.
    /// </summary>
    private static Failure Lost(TransactionId transaction) =>
        Failure.NotApplied(ErrorCode.TransactionNotFound, $"no node that responds has transaction {transaction}");

    private static Failure NodeIsGone(TransactionId transaction) =>
        UnknownOf(transaction, "the transaction's node is gone; whether it had been committed is not known yet");

    private static Failure Forgotten(TransactionId transaction) =>
        Failure.Unknown(
            ErrorCode.TransactionNotFound,
            $"transaction {transaction} never existed, or its outcome is no longer stored"
        );

    private static Failure UnknownOf(TransactionId transaction, string detail) =>
        Failure.Unknown(ErrorCode.OutcomeUnknown, detail) with
        {
            Transaction = transaction,
        };

    private static Failure Over(TransactionId transaction) =>
        Failure.NotApplied(
            ErrorCode.TransactionExpired,
            $"transaction {transaction} is over: it expired, was rolled back, or lost its node; begin another"
        );
}
