using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <summary>
/// Transactions of the database itself: as <see cref="ITransactionStore.TransactAsync"/>, and into system keyspaces
/// too. Their ids are signed, because a client gets one with an unknown outcome, and asks for it.
/// </summary>
internal class SystemTransactions(CoordinatorContext context, CatalogCache meta, RangeRouter router)
{
    private readonly OneRequestRuns _runs = new(
        context with
        {
            MayWriteSystem = true,
        },
        meta,
        router,
        TransactionInstruments.Answered
    );

    /// <inheritdoc cref="ITransactionStore.TransactAsync"/>
    public virtual ValueTask<TransactResult> TransactAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => _runs.RunAsync(request with { Owner = TransactionOwner.Internal }, timeout, cancellationToken);
}
