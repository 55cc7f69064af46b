using GrainDb.Engine.Routing;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>
/// Transactions of the database itself: as <see cref="ITransactionStore.TransactAsync"/>, and into system keyspaces
/// too. Their ids are signed, because a client gets one with an unknown outcome, and asks for it.
/// </summary>
internal sealed class SystemTransactions(CoordinatorContext context, CatalogCache catalog, RangeRouter router)
{
    private readonly TransactDispatcher _runs = new(context with { MayWriteSystem = true }, catalog, router);

    /// <inheritdoc cref="ITransactionStore.TransactAsync"/>
    public ValueTask<TransactResult> TransactAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => _runs.RunAsync(request with { Owner = TransactionOwner.Internal }, timeout, cancellationToken);
}
