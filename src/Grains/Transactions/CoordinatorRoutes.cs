using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Time;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <summary>
/// Calls the grains of interactive transactions, and finds out when no node that answers is the coordinator of a
/// transaction.
/// </summary>
internal sealed class CoordinatorRoutes(
    OpenTransactions open,
    TransactionRegions regions,
    LiveNodes live,
    GrainSearch search,
    HealthMonitor health,
    IGrainFactory grains,
    TimeProvider time
) : ICoordinators
{
    public bool IsCutOff(TransactionId transaction) =>
        live.UnreachableRegions is { Count: > 0 } unreachable
        && regions.OriginOf(transaction) is { } region
        && unreachable.Contains(region);

    public Task<TransactionView?> FindAsync(
        TransactionId transaction,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) => CallAsync(transaction, static (grain, _) => grain.FindAsync(), budget, cancellationToken);

    public Task<CommitResult> CommitAsync(
        TransactionId transaction,
        IdempotencyStamp? idempotency,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) => CallAsync(transaction, (grain, left) => grain.CommitAsync(idempotency, left), budget, cancellationToken);

    public Task<Failure?> RollbackAsync(
        TransactionId transaction,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) => CallAsync(transaction, static (grain, left) => grain.RollbackAsync(left), budget, cancellationToken);

    /// <summary>
    /// Sends a call once. Orleans cannot take back a call that waits for the directory, so one without effect finds the
    /// way first. The call gets the time that the transaction's node may use.
    /// </summary>
    /// <exception cref="CoordinatorSilentException">The transaction is on a silent node, or nowhere.</exception>
    /// <exception cref="TimeoutException">The time is up.</exception>
    public async Task<T> CallAsync<T>(
        TransactionId transaction,
        Func<ITransactionGrain, TimeSpan, Task<T>> ask,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var grain = grains.GetGrain<ITransactionGrain>(transaction.ToString());
        var id = grain.GetGrainId();
        if (!regions.IsCoordinatorInRegion(transaction))
            return await ask(grain, budget.LeftForCallee).WaitAsync(budget.Left, time, cancellationToken);

        var isKnown = search.IsCached(id) || (open.Contains(transaction) && !health.View.IsAnySuspected);
        if (!isKnown && !await ProbeAsync().WaitAsync(budget.Left, time, cancellationToken))
            throw new CoordinatorSilentException(transaction);
        var call = ask(grain, budget.LeftForCallee).WaitAsync(budget.Left, time, cancellationToken);
        if (!await search.WatchAsync(call, SearchAsync))
            throw new CoordinatorSilentException(transaction);

        // A killed node refuses at once.
        if (
            call.Exception?.InnerException is OrleansException
            && health.View.IsAnySuspected
            && !await SearchAsync().WaitAsync(budget.Left, time, cancellationToken)
        )
            throw new CoordinatorSilentException(transaction);

        return await call;

        async Task<bool> ProbeAsync() => !await search.IsHeldUpAsync(grain.FindAsync()) || await SearchAsync();

        Task<bool> SearchAsync() => search.FindAsync(id, Coordinates(transaction));
    }

    public async Task<bool> IsOrphanAsync(TransactionId transaction) =>
        regions.IsCoordinatorInRegion(transaction) && await search.FirstAsync(Coordinates(transaction)) is null;

    private Func<string, INodeGrain, Task<bool>> Coordinates(TransactionId transaction) =>
        (name, node) => health.UnlessSilentAsync(name, node.CoordinatesAsync(transaction));
}
