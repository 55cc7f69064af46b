using GrainDb.Engine.Leasing;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <summary>
/// Transactions as this node offers them. An interactive one lives in a grain on the node that began it; one that came
/// whole is run here (<see cref="ClientTransactions"/>). <see cref="TransactionOutcomes"/> decides what a call to the
/// grain means.
/// </summary>
internal sealed class TransactionStore(
    CoordinatorContext context,
    ClientTransactions whole,
    TransactionSearch search,
    TransactionOutcomes outcomes,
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

    /// <summary>For the rollback of a transaction that has written nothing.</summary>
    private static readonly TimeSpan DiscardTimeout = TimeSpan.FromMilliseconds(200);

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

    public ValueTask<ReadResult> ReadAsync(
        TransactionId transaction,
        string keyspace,
        ReadOnlyMemory<byte> key,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => new(ReadAsync(transaction, (grain, left) => grain.ReadAsync(keyspace, key, left), timeout, cancellationToken));

    public ValueTask<ScanResult> ScanAsync(
        TransactionId transaction,
        string keyspace,
        ScanQuery query,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        new(
            ReadAsync(transaction, (grain, left) => grain.ScanAsync(keyspace, query, left), timeout, cancellationToken)
        );

    public Task<TransactionBegun> KeepAliveAsync(
        TransactionId transaction,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => ReadAsync(transaction, (grain, _) => grain.KeepAliveAsync(), timeout, cancellationToken);

    public ValueTask<Failure?> WriteAsync(
        TransactionId transaction,
        string keyspace,
        KeyWrite write,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        new(
            WriteAsync(
                transaction,
                (grain, left) => grain.WriteAsync(keyspace, write, left),
                timeout,
                cancellationToken
            )
        );

    public ValueTask<WriteResult> DeleteAsync(
        TransactionId transaction,
        string keyspace,
        KeyWrite delete,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        new(
            WriteAsync(
                transaction,
                (grain, left) => grain.DeleteAsync(keyspace, delete, left),
                timeout,
                cancellationToken
            )
        );

    public Task<CommitResult> CommitAsync(
        TransactionId transaction,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => CommitAsync(transaction, apiKeyId: null, idempotency, timeout, cancellationToken);

    public Task<CommitResult> CommitAsync(
        TransactionId transaction,
        string? apiKeyId,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => outcomes.CommitAsync(transaction, apiKeyId, idempotency, timeout, cancellationToken);

    public Task<Failure?> RollbackAsync(
        TransactionId transaction,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => RollbackAsync(transaction, apiKeyId: null, timeout, cancellationToken);

    public Task<Failure?> RollbackAsync(
        TransactionId transaction,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => outcomes.RollbackAsync(transaction, apiKeyId, timeout, cancellationToken);

    public ValueTask<TransactResult> TransactAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => whole.RunAsync(request, timeout, cancellationToken);

    private Task<T> ReadAsync<T>(
        TransactionId transaction,
        Func<ITransactionGrain, TimeSpan, Task<T>> ask,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
        where T : IFailable<T> =>
        outcomes.ReadAsync(transaction, routes.CallAsync(transaction, ask, new(time, timeout), cancellationToken));

    private Task<T> WriteAsync<T>(
        TransactionId transaction,
        Func<ITransactionGrain, TimeSpan, Task<T>> ask,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
        where T : IFailable<T>?
    {
        var budget = new TimeBudget(time, timeout);
        var call = routes.CallAsync(transaction, ask, budget, cancellationToken);
        return outcomes.WriteAsync(transaction, call, budget, cancellationToken);
    }

    /// <summary>Rolls back a transaction that begins after all, although no caller has its id.</summary>
    private async Task DiscardAsync(TransactionId transaction, Task<TransactionBegun> beginning)
    {
        if ((await beginning).Failure is null)
            await grains.GetGrain<ITransactionGrain>(transaction.ToString()).RollbackAsync(DiscardTimeout);
    }

    private static Failure SeenInFuture(Timestamp seen) =>
        Failure.NotApplied(
            ErrorCode.InvalidRequest,
            $"the session has seen {seen}, which is too far ahead of this node's clock; "
                + "use a token from an answer of this database, or leave it out"
        );
}
