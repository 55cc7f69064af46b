using GrainDb.Engine.Catalog;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Leases;

/// <summary>Takes the reads and writes of leases to their ranges.</summary>
internal sealed class LeaseRanges(
    IKeyValueStore keys,
    SystemTransactions transactions,
    CatalogCache catalog,
    RangeRouter router
) : ILeaseRanges
{
    public RangeId? RangeOf(string keyspace, ReadOnlyMemory<byte> key) =>
        catalog.Current?.FindActive(keyspace) is { } map ? map.Find(map.RoutingKeyOf(key).Span).Id : null;

    public ValueTask<WriteResult> WriteAsync(
        string keyspace,
        KeyWrite[] writes,
        IdempotencyStamp? idempotency,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        SystemKeyspaces.HasLeases(keyspace)
            ? WriteRowsAsync(keyspace, writes, idempotency, budget, cancellationToken)
            : keys.WriteAsync(
                keyspace,
                writes.Single(),
                new(WriteLevel.Quorum, idempotency),
                budget.Left,
                cancellationToken
            );

    public ValueTask<ReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) => keys.ReadAsync(keyspace, key, Timestamp.Zero, ReadConsistency.Linearizable, budget.Left, cancellationToken);

    public ValueTask<ScanResult> ScanAsync(
        string keyspace,
        ScanQuery query,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) => keys.ScanAsync(keyspace, query, ReadConsistency.Linearizable, budget.Left, cancellationToken);

    public ValueTask<TransactResult> TransactAsync(
        TransactRequest request,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) => transactions.TransactAsync(request, budget.Left, cancellationToken);

    /// <summary>
    /// Plain writes, because a range remembers each transaction for two minutes, and renewals are too many for that.
    /// </summary>
    private async ValueTask<WriteResult> WriteRowsAsync(
        string keyspace,
        KeyWrite[] writes,
        IdempotencyStamp? idempotency,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var fence = new WriteFence(catalog);
        if (fence.Refusal is { } fenced)
            return WriteResult.Failed(fenced);
        var attempts = new WriteAttempts(catalog.NewWriteId(), HasKey: idempotency is not null);
        return fence.Confirm(
            await router.WriteAsync(attempts, AttemptAsync, budget, cancellationToken, snapshot =>
                snapshot.FindActive(keyspace)?.Ranges ?? []
            )
        );

        ValueTask<WriteResult> AttemptAsync(CatalogSnapshot snapshot, WriteAttempts sent) =>
            snapshot.FindActive(keyspace) is { Ranges: [var range] }
                ? router
                    .Leader(range.Id)
                    .WriteAsync(
                        new RangeWrite(writes, range.Generation)
                        {
                            Idempotency = idempotency,
                            Id = sent.Id,
                            IsRepetition = sent.IsRepetition,
                        }
                    )
                : new(
                    WriteResult.Failed(
                        Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'")
                    )
                );
    }
}
