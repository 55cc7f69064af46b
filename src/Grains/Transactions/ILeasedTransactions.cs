using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <summary>Runs the one-request transactions in which a put names a lease.</summary>
internal interface ILeasedTransactions
{
    /// <inheritdoc cref="ITransactionStore.TransactAsync"/>
    Task<TransactResult> TransactAsync(TransactRequest request, TimeSpan timeout, CancellationToken cancellationToken);
}
