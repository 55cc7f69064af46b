using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Ranges;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <summary>
/// Transactions as this node offers them. An interactive one lives in a grain on the node that began it; one that came
/// whole is run here (<see cref="OneRequestRuns"/>). The outcome of one whose node is gone is found by its id
/// (<see cref="TransactionSearch"/>).
/// </summary>
internal sealed class TransactionStore(
    CoordinatorContext context,
    OneRequestRuns runs,
    RefusalRanges refusals,
    ILeasedTransactions leased,
    TransactionSearch search,
    TransactionRegions regions,
    CoordinatorRoutes routes,
    HealthMonitor health,
    DirectoryShares shares,
    CatalogCache meta,
    NodeOptions node,
    IGrainFactory grains,
    TimeProvider time
) : ITransactionStore
{
    /// <summary>
    /// Ids that one attempt to begin looks at. Enough even if the nodes that answer have only a thousandth of the
    /// directory.
    /// </summary>
    private const int MaxDraws = 4096;

    /// <summary>Before a coordinator that did not answer is asked again.</summary>
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long a registration that failed waits for a node to be suspected. A killed node refuses calls at once, and
    /// is suspected later.
    /// </summary>
    private static readonly TimeSpan SuspicionTimeout = TimeSpan.FromSeconds(1);

    /// <remarks>
    /// The id decides which node's part of the grain directory registers the transaction. If that may be a silent node,
    /// another id is drawn.
    /// </remarks>
    public async Task<TransactionBegun> BeginAsync(
        TransactionOptions options,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (TransactionCoordinator.CheckBegin(options, context.Clock.Now()) is { } invalid)
            return TransactionBegun.Failed(invalid);
        if (!context.Clock.TryReceive(options.Seen))
            return TransactionBegun.Failed(SeenInFuture(options.Seen));
        var budget = new TimeBudget(time, timeout);
        options = await PresentSnapshot.NameAsync(context, options, cancellationToken);
        var late = Failure.NotApplied(ErrorCode.Unavailable, $"node {node.Name} could not begin a transaction in time");
        var slow = new List<(TransactionId Id, Task<TransactionBegun> Beginning)>();
        try
        {
            while (true)
            {
                var id = DrawId(options.Owner);
                var beginning = grains.GetGrain<ITransactionGrain>(id.ToString()).BeginAsync(options);
                if (!await IsHeldUpAsync(beginning, budget, cancellationToken))
                {
                    var begun = await ResultOfAsync(beginning, late);
                    if (begun.Failure is { Code: ErrorCode.TransactionConflict } && !budget.IsOver)
                        continue; // another transaction has this id
                    return begun;
                }

                slow.Add((id, beginning));

                // On a busy node every attempt may be slow.
                if (slow.FindIndex(attempt => attempt.Beginning.IsCompletedSuccessfully) is >= 0 and var index)
                {
                    beginning = slow[index].Beginning;
                    slow.RemoveAt(index);
                    return await beginning;
                }
            }
        }
        finally
        {
            slow.ForEach(attempt => DiscardAsync(attempt.Id, attempt.Beginning).Ignore());
        }
    }

    /// <summary>A new id, if possible one that no suspected node registers.</summary>
    private TransactionId DrawId(string? owner)
    {
        var began = context.Clock.Now();
        var registrars = health.View.IsAnySuspected ? shares.Owners() : null;
        for (var draws = 1; ; draws++)
        {
            var id = owner is null ? context.NewId(began) : WithOwner(context.NewId(began), owner);
            if (
                registrars?.Invoke(grains.GetGrain<ITransactionGrain>(id.ToString()).GetGrainId()) is not { } silo
                || !health.IsSuspected(silo)
                || draws == MaxDraws
            )
                return id;
        }
    }

    private TransactionId WithOwner(TransactionId id, string owner) =>
        meta.Current is { } snapshot
            ? TransactionOwner.Sign(id, snapshot.Catalog.DatabaseId, TransactionOwner.AnyNode, owner)
            : TransactionOwner.Mark(id, owner);

    /// <summary>
    /// Waits until a transaction has begun or failed, the time is up, or a silent node may keep it from beginning.
    /// Returns true for the last.
    /// </summary>
    private async Task<bool> IsHeldUpAsync(Task beginning, TimeBudget budget, CancellationToken cancellationToken)
    {
        var waiting = beginning.WaitAsync(budget.Left, time, cancellationToken);
        waiting.Ignore();
        if (await health.MayHoldUpAsync(waiting))
            return true;
        cancellationToken.ThrowIfCancellationRequested();
        return beginning.IsFaulted
            && await health.MayHoldUpAsync(Task.Delay(budget.AtMost(SuspicionTimeout), time, cancellationToken));
    }

    private async Task<TransactionBegun> ResultOfAsync(Task<TransactionBegun> beginning, Failure late)
    {
        try
        {
            return await beginning.WaitAsync(TimeSpan.Zero, time);
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            return TransactionBegun.Failed(late);
        }
    }

    public Task<TransactionView?> FindAsync(
        TransactionId transaction,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => FindAsync(transaction, apiKeyId: null, timeout, cancellationToken);

    public Task<TransactionView?> FindAsync(
        TransactionId transaction,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => search.FindAsync(transaction, apiKeyId, timeout, cancellationToken);

    public async ValueTask<ReadResult> ReadAsync(
        TransactionId transaction,
        string keyspace,
        ReadOnlyMemory<byte> key,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var result = await CallAsync(
            transaction,
            (grain, left) => grain.ReadAsync(keyspace, key, left),
            Unreachable,
            timeout,
            cancellationToken
        );
        return result with { Failure = OrOver(transaction, result.Failure) };
    }

    public async ValueTask<ScanResult> ScanAsync(
        TransactionId transaction,
        string keyspace,
        ScanQuery query,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var result = await CallAsync(
            transaction,
            (grain, left) => grain.ScanAsync(keyspace, query, left),
            Unreachable,
            timeout,
            cancellationToken
        );
        return result with { Failure = OrOver(transaction, result.Failure) };
    }

    public async ValueTask<Failure?> WriteAsync(
        TransactionId transaction,
        string keyspace,
        KeyWrite write,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var failure = await CallAsync(
            transaction,
            (grain, left) => grain.WriteAsync(keyspace, write, left),
            UnansweredWrite(transaction),
            timeout,
            cancellationToken
        );
        return await ExplainWriteAsync(transaction, failure, budget, cancellationToken);
    }

    public async ValueTask<WriteResult> DeleteAsync(
        TransactionId transaction,
        string keyspace,
        KeyWrite delete,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var result = await CallAsync(
            transaction,
            (grain, left) => grain.DeleteAsync(keyspace, delete, left),
            UnansweredWrite(transaction),
            timeout,
            cancellationToken
        );
        return result with
        {
            Failure = await ExplainWriteAsync(transaction, result.Failure, budget, cancellationToken),
        };
    }

    private static Failure UnansweredWrite(TransactionId transaction) =>
        UnknownOf(transaction, "the transaction's node did not answer in time; the write may have been taken");

    /// <summary>Replaces the failure of a write if the transaction turns out to be over.</summary>
    private async ValueTask<Failure?> ExplainWriteAsync(
        TransactionId transaction,
        Failure? failure,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        failure is { Code: ErrorCode.OutcomeUnknown }
        && await search.IsLostAsync(transaction, regions.IsCoordinatorCutOff, budget.Left, cancellationToken)
            ? Over(transaction)
            : OrOver(transaction, failure);

    public Task<CommitResult> CommitAsync(
        TransactionId transaction,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => CommitAsync(transaction, apiKeyId: null, idempotency, timeout, cancellationToken);

    /// <remarks>
    /// Asked again a coordinator gives the same answer. When its node is gone there is soon one that did not begin the
    /// transaction; then the ranges tell.
    /// </remarks>
    public async Task<CommitResult> CommitAsync(
        TransactionId transaction,
        string? apiKeyId,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var fence = new WriteFence(meta);
        if (fence.Refusal is not null)
            // An earlier request may have committed it.
            return CommitResult.Failed(WriteFence.Doubt with { Transaction = transaction });
        var budget = new TimeBudget(time, timeout);
        var unanswered = UnknownOf(transaction, "the transaction's node did not answer in time; it may be committed");
        while (true)
        {
            var result = await CallAsync(
                transaction,
                (grain, left) => grain.CommitAsync(idempotency, left),
                unanswered,
                budget.Left,
                cancellationToken,
                Lost(transaction)
            );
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
                (regions.IsAnyUnreachable && !ReferenceEquals(failure, unanswered))
                || !await budget.TryPauseAsync(RetryPause, cancellationToken)
            )
                return result;
        }
    }

    public Task<Failure?> RollbackAsync(
        TransactionId transaction,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => RollbackAsync(transaction, apiKeyId: null, timeout, cancellationToken);

    public async Task<Failure?> RollbackAsync(
        TransactionId transaction,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        while (true)
        {
            var failure = await CallAsync(
                transaction,
                (grain, left) => grain.RollbackAsync(left),
                UnknownOf(transaction, "the transaction's node did not answer in time"),
                budget.Left,
                cancellationToken,
                Lost(transaction)
            );
            if (
                failure is { Code: ErrorCode.OutcomeUnknown }
                && !regions.IsCoordinatorCutOff(transaction)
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

    public async Task<TransactionBegun> KeepAliveAsync(
        TransactionId transaction,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var result = await CallAsync(
            transaction,
            (grain, _) => grain.KeepAliveAsync(),
            Unreachable,
            timeout,
            cancellationToken
        );
        return result with { Failure = OrOver(transaction, result.Failure) };
    }

    public ValueTask<TransactResult> TransactAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        request.Writes.Any(static write => write.Lease is not null)
            ? new(leased.TransactAsync(request, timeout, cancellationToken))
        : request is { Idempotency: { } stamp, Writes.Count: > 0 }
            ? TransactStampedAsync(request, stamp, new(time, timeout), cancellationToken)
        : runs.RunAsync(request, timeout, cancellationToken);

    private ValueTask<TransactResult> TransactStampedAsync(
        TransactRequest request,
        IdempotencyStamp stamp,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        new FinalRefusal(refusals, stamp, FinalRefusal.KeysOf(request), budget).TransactAsync(
            () => runs.RunAsync(request, budget.Left, cancellationToken),
            cancellationToken
        );

    /// <param name="transaction">The transaction.</param>
    /// <param name="ask">The call, with the time that the transaction's node may use.</param>
    /// <param name="unanswered">
    /// The failure if the call fails. The coordinator may have run by then, or by an earlier attempt, even if this call
    /// was rejected.
    /// </param>
    /// <param name="timeout">The time for the answer.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    /// <param name="ifSilent">The failure if the coordinator's node is silent, where that differs.</param>
    private async Task<T> CallAsync<T>(
        TransactionId transaction,
        Func<ITransactionGrain, TimeSpan, Task<T>> ask,
        Failure unanswered,
        TimeSpan timeout,
        CancellationToken cancellationToken,
        Failure? ifSilent = null
    )
        where T : IFailable<T>?
    {
        var budget = new TimeBudget(time, timeout);
        try
        {
            return await routes.CallAsync(
                transaction,
                grain => ask(grain, budget.LeftForCallee),
                budget,
                cancellationToken
            );
        }
        catch (CoordinatorSilentException) when (ifSilent is not null)
        {
            return T.Failed(ifSilent);
        }
        catch (PlacementUnavailableException exception) when (exception.IsRegionUnreachable)
        {
            var detail = $"transaction {transaction} runs in another region, and {exception.Message}";
            return T.Failed(
                unanswered.Outcome == Outcome.NotApplied
                    ? Failure.NotApplied(ErrorCode.RegionUnreachable, detail)
                    : unanswered with
                    {
                        Detail = detail,
                    }
            );
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            return T.Failed(unanswered);
        }
    }

    /// <summary>Rolls back a transaction that begins after all, although no caller has its id.</summary>
    private async Task DiscardAsync(TransactionId transaction, Task<TransactionBegun> beginning)
    {
        if ((await beginning).Failure is null)
            await grains.GetGrain<ITransactionGrain>(transaction.ToString()).RollbackAsync(RetryPause);
    }

    /// <summary>Whoever has a plausible id had a transaction once.</summary>
    private Failure? OrOver(TransactionId transaction, Failure? failure) =>
        failure is { Code: ErrorCode.TransactionNotFound } && search.MayHaveBegun(transaction)
            ? Over(transaction)
            : failure;

    /// <summary>
    /// A commit or a rollback gives up a transaction whose node is silent, like one whose node is gone.
    /// </summary>
    private static Failure Lost(TransactionId transaction) =>
        Failure.NotApplied(ErrorCode.TransactionNotFound, $"no node that answers has transaction {transaction}");

    private static Failure NodeIsGone(TransactionId transaction) =>
        UnknownOf(transaction, "the transaction's node is gone; whether it had been committed is not known yet");

    private static Failure Forgotten(TransactionId transaction) =>
        Failure.Unknown(
            ErrorCode.TransactionNotFound,
            $"transaction {transaction} never existed, or its outcome is no longer stored"
        );

    private static Failure SeenInFuture(Timestamp seen) =>
        Failure.NotApplied(
            ErrorCode.InvalidRequest,
            $"the session has seen {seen}, which is too far ahead of this node's clock; "
                + "use a token from an answer of this database, or leave it out"
        );

    private static Failure Unreachable =>
        Failure.NotApplied(ErrorCode.Unavailable, "the transaction's node did not answer in time");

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
