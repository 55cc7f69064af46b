using GrainDb.Engine.Time;
using GrainDb.Grains.Placement;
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
    GrainSearch search,
    HealthMonitor health,
    IGrainFactory grains,
    TimeProvider time
)
{
    /// <summary>
    /// Sends a call once. Orleans cannot take back a call that waits for the directory, so one without effect finds the
    /// way first.
    /// </summary>
    /// <exception cref="CoordinatorSilentException">The transaction is on a silent node, or nowhere.</exception>
    /// <exception cref="TimeoutException">The time is up.</exception>
    public async Task<T> CallAsync<T>(
        TransactionId transaction,
        Func<ITransactionGrain, Task<T>> ask,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var grain = grains.GetGrain<ITransactionGrain>(transaction.ToString());
        var id = grain.GetGrainId();
        if (!regions.IsCoordinatorInRegion(transaction))
            return await ask(grain).WaitAsync(budget.Left, time, cancellationToken);

        var isKnown = search.IsCached(id) || (open.Contains(transaction) && !health.View.IsAnySuspected);
        if (!isKnown && !await ProbeAsync().WaitAsync(budget.Left, time, cancellationToken))
            throw new CoordinatorSilentException(transaction);
        var call = ask(grain).WaitAsync(budget.Left, time, cancellationToken);
        if (!await search.WatchAsync(call, FindAsync))
            throw new CoordinatorSilentException(transaction);

        // A killed node refuses at once.
        if (
            call.Exception?.InnerException is OrleansException
            && health.View.IsAnySuspected
            && !await FindAsync().WaitAsync(budget.Left, time, cancellationToken)
        )
            throw new CoordinatorSilentException(transaction);

        return await call;

        async Task<bool> ProbeAsync() => !await search.IsHeldUpAsync(grain.FindAsync()) || await FindAsync();

        Task<bool> FindAsync() => search.FindAsync(id, Coordinates(transaction));
    }

    /// <summary>
    /// Whether no node that answers will decide a transaction: its coordinator is silent, or gone. False for one of
    /// another region.
    /// </summary>
    public async Task<bool> IsOrphanAsync(TransactionId transaction) =>
        regions.IsCoordinatorInRegion(transaction) && await search.FirstAsync(Coordinates(transaction)) is null;

    private Func<string, INodeGrain, Task<bool>> Coordinates(TransactionId transaction) =>
        (name, node) => health.UnlessSilentAsync(name, node.CoordinatesAsync(transaction));
}
