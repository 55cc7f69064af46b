using System.Collections.Concurrent;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Time;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <inheritdoc/>
internal sealed class TransactionFronts(
    TransactionRegions regions,
    GrainSearch search,
    HealthMonitor health,
    IGrainFactory grains,
    TimeProvider time
) : ITransactionFronts
{
    /// <summary>The transactions whose grains are being activated, and whether that has happened here.</summary>
    private readonly ConcurrentDictionary<TransactionId, bool> _opening = new();

    /// <remarks>
    /// It does not wait for a silent node's part of the directory. A node of 0.4.0 that then misses the transaction
    /// gives it up.
    /// </remarks>
    public async Task<bool> TryOpenAsync(TransactionId transaction, TimeBudget budget)
    {
        _opening[transaction] = false;
        var finding = grains
            .GetGrain<ITransactionGrain>(transaction.ToString())
            .FindAsync()
            .WaitAsync(budget.Left / 2, time);
        await search.IsHeldUpAsync(finding);
        var isFound = finding.IsCompletedSuccessfully && await finding is not null;
        _opening.TryRemove(transaction, out var isHere);
        return isHere || !isFound;
    }

    public void NoteActivation(TransactionId transaction) =>
        _opening.TryUpdate(transaction, newValue: true, comparisonValue: false);

    /// <remarks>
    /// Orleans cannot take back a call that waits for the directory, so one without effect finds the way first.
    /// </remarks>
    public async Task<object?> AskAsync(CoordinatorCall call, TimeBudget budget, CancellationToken cancellationToken)
    {
        var transaction = call.Transaction;
        var grain = grains.GetGrain<ITransactionGrain>(transaction.ToString());
        var id = grain.GetGrainId();
        if (!regions.IsCoordinatorInRegion(transaction))
            return await SendAsync(grain, call, budget.LeftForCallee).WaitAsync(budget.Left, time, cancellationToken);

        if (!search.IsCached(id) && !await ProbeAsync().WaitAsync(budget.Left, time, cancellationToken))
            throw new CoordinatorSilentException(transaction);
        var asking = SendAsync(grain, call, budget.LeftForCallee).WaitAsync(budget.Left, time, cancellationToken);
        if (!await search.WatchAsync(asking, SearchAsync))
            throw new CoordinatorSilentException(transaction);

        // A killed node refuses at once.
        if (
            asking.Exception?.InnerException is OrleansException
            && health.View.IsAnySuspected
            && !await SearchAsync().WaitAsync(budget.Left, time, cancellationToken)
        )
            throw new CoordinatorSilentException(transaction);

        return await asking;

        async Task<bool> ProbeAsync() => !await search.IsHeldUpAsync(grain.FindAsync()) || await SearchAsync();

        Task<bool> SearchAsync() => search.FindAsync(id, Coordinates(transaction));
    }

    private static async Task<object?> SendAsync(ITransactionGrain grain, CoordinatorCall call, TimeSpan timeout) =>
        call.Verb switch
        {
            CoordinatorVerb.Find => await grain.FindAsync(),
            CoordinatorVerb.Read => await grain.ReadAsync(call.Keyspace, call.Key, timeout),
            CoordinatorVerb.Scan => await grain.ScanAsync(call.Keyspace, call.Query!, timeout),
            CoordinatorVerb.Write => await grain.WriteAsync(call.Keyspace, call.Write!, timeout),
            CoordinatorVerb.Delete => await grain.DeleteAsync(call.Keyspace, call.Write!, timeout),
            CoordinatorVerb.KeepAlive => await grain.KeepAliveAsync(),
            CoordinatorVerb.Commit when call.Writes is [] => await grain.CommitAsync(call.Idempotency, timeout),
            CoordinatorVerb.Rollback => await grain.RollbackAsync(timeout),
            _ => throw new ArgumentOutOfRangeException(nameof(call), call.Verb, "a grain does not take this call"),
        };

    private Func<string, INodeGrain, Task<bool>> Coordinates(TransactionId transaction) =>
        (name, node) => health.UnlessSilentAsync(name, node.CoordinatesAsync(transaction));
}
