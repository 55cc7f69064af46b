using GrainDb.Engine.Deletions;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Queries;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Wiring;

/// <summary>Transactions as this node offers them. It gives each request to the part that decides its answer.</summary>
internal sealed class TransactionStore(
    Coordinators coordinators,
    TransactionOutcomes outcomes,
    TransactionSearch search,
    ClientTransactions whole,
    BulkWrites bulk,
    IntervalDeletions deletions
) : ITransactionStore
{
    public Task<TransactionBegun> BeginAsync(
        TransactionOptions options,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => coordinators.BeginAsync(options, timeout, cancellationToken);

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
    ) =>
        new(
            outcomes.ReadAsync<ReadResult>(
                new(transaction, CoordinatorVerb.Read) { Keyspace = keyspace, Key = key },
                timeout,
                cancellationToken
            )
        );

    public ValueTask<ScanResult> ScanAsync(
        TransactionId transaction,
        string keyspace,
        ScanQuery query,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        new(
            outcomes.ReadAsync<ScanResult>(
                new(transaction, CoordinatorVerb.Scan) { Keyspace = keyspace, Query = query },
                timeout,
                cancellationToken
            )
        );

    public Task<TransactionBegun> KeepAliveAsync(
        TransactionId transaction,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => outcomes.ReadAsync<TransactionBegun>(new(transaction, CoordinatorVerb.KeepAlive), timeout, cancellationToken);

    public ValueTask<Failure?> WriteAsync(
        TransactionId transaction,
        string keyspace,
        KeyWrite write,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        new(
            outcomes.WriteAsync<Failure?>(
                new(transaction, CoordinatorVerb.Write) { Keyspace = keyspace, Write = write },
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
            outcomes.WriteAsync<WriteResult>(
                new(transaction, CoordinatorVerb.Delete) { Keyspace = keyspace, Write = delete },
                timeout,
                cancellationToken
            )
        );

    public Task<CommitResult> CommitAsync(
        TransactionId transaction,
        string? apiKeyId,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => outcomes.CommitAsync(transaction, apiKeyId, idempotency, timeout, cancellationToken);

    public async Task<CommitResult> WriteAndCommitAsync(
        TransactionId transaction,
        string? apiKeyId,
        IReadOnlyList<TransactWrite> writes,
        IReadOnlyList<SagaChange> sagas,
        Timestamp unchangedSince,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var left = await bulk.WaitForIndexesAsync(writes, timeout, cancellationToken);
        var commit = new CoordinatorCall(transaction, CoordinatorVerb.Commit)
        {
            Writes = [.. writes],
            Sagas = sagas.Count == 0 ? null : [.. sagas],
            UnchangedSince = unchangedSince,
            Idempotency = idempotency,
        };
        return await outcomes.CommitAsync(commit, apiKeyId, left, cancellationToken);
    }

    public Task<Failure?> RollbackAsync(
        TransactionId transaction,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => outcomes.RollbackAsync(transaction, apiKeyId, timeout, cancellationToken);

    public async ValueTask<TransactResult> TransactAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var left = await bulk.WaitForIndexesAsync(request.Writes, timeout, cancellationToken);
        return await whole.RunAsync(request, left, cancellationToken);
    }

    public Task<DeletionStep> DeleteRangeAsync(
        string keyspace,
        ScanQuery interval,
        IdempotencyStamp? stamp,
        Func<TransactRequest, TransactRequest> sign,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => deletions.StepAsync(keyspace, interval, stamp, sign, timeout, cancellationToken);
}
