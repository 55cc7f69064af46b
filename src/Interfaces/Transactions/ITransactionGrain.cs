using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Transactions;

/// <summary>
/// One interactive transaction, addressed by its id as text. It exists only in memory on the node that began it. After
/// that node is lost or the transaction has expired, a new activation answers every call with
/// <see cref="Errors.ErrorCode.TransactionNotFound"/>. See <see cref="ITransactionStore"/>.
/// </summary>
[Alias("graindb.transaction")]
public interface ITransactionGrain : IGrainWithStringKey
{
    /// <summary>Returns its status; null when it did not begin here.</summary>
    [Alias("find")]
    Task<TransactionView?> FindAsync();

    /// <summary>Reads a key.</summary>
    [Alias("read")]
    Task<ReadResult> ReadAsync(string keyspace, ReadOnlyMemory<byte> key, TimeSpan timeout);

    /// <summary>Reads a page.</summary>
    [Alias("scan")]
    Task<ScanResult> ScanAsync(string keyspace, ScanQuery query, TimeSpan timeout);

    /// <summary>Buffers a write until the commit. Returns null on success.</summary>
    [Alias("write")]
    Task<Failure?> WriteAsync(string keyspace, KeyWrite write, TimeSpan timeout);

    /// <summary>Buffers a delete, and tells whether the key exists.</summary>
    [Alias("delete")]
    Task<WriteResult> DeleteAsync(string keyspace, KeyWrite delete, TimeSpan timeout);

    /// <summary>Commits.</summary>
    [Alias("commit")]
    Task<CommitResult> CommitAsync(IdempotencyStamp? idempotency, TimeSpan timeout);

    /// <summary>Rolls back. Returns null on success; the transaction then has no effect.</summary>
    [Alias("rollback")]
    Task<Failure?> RollbackAsync(TimeSpan timeout);

    /// <summary>Tells the transaction that its client is still active.</summary>
    [Alias("keep-alive")]
    Task<TransactionBegun> KeepAliveAsync();
}
