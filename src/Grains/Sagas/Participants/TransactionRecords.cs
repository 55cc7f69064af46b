using GrainDb.Engine.Participants;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Sagas.Participants;

/// <summary>
/// Reads and writes effect records in an interactive transaction that began on this node. It goes to the coordinator
/// directly: no grain method may write a system keyspace, because the application's code has the same transaction.
/// </summary>
internal sealed class TransactionRecords(OpenTransactions open)
{
    /// <summary>Reads both records of a step.</summary>
    /// <exception cref="GrainDbException">A read failed.</exception>
    public Task<KnownRows> ReadAsync(
        TransactionId transaction,
        EffectKeys keys,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => keys.ReadAsync((keyspace, key) => Find(transaction).ReadAsync(keyspace, key, timeout, cancellationToken));

    /// <summary>Adds records to the transaction's writes.</summary>
    /// <exception cref="GrainDbException">The transaction did not take one.</exception>
    public async Task WriteAsync(
        TransactionId transaction,
        IReadOnlyList<TransactWrite> records,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        foreach (var record in records)
        {
            if (
                await Find(transaction).WriteSystemAsync(record.Keyspace, record.Write, timeout, cancellationToken) is
                { } failure
            )
                throw new GrainDbException(failure);
        }
    }

    /// <summary>The transaction is gone if the step has paused for too long, or has caught a conflict.</summary>
    private TransactionCoordinator Find(TransactionId transaction) =>
        open.Find(transaction)
        ?? throw new GrainDbException(
            Failure.NotApplied(ErrorCode.TransactionExpired, $"transaction {transaction} is over")
        );
}
