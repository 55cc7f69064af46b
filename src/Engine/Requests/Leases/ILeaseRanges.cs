using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Leases;

/// <summary>
/// The database as leases use it. All operations are linearizable, report failures as results, and may write the
/// keyspaces of leases.
/// </summary>
internal interface ILeaseRanges
{
    /// <summary>The range of a key as far as this node knows; null if it knows no such keyspace.</summary>
    RangeId? RangeOf(string keyspace, ReadOnlyMemory<byte> key);

    /// <summary>Commits writes together: any rows in a keyspace of leases, or one key in another keyspace.</summary>
    ValueTask<WriteResult> WriteAsync(
        string keyspace,
        KeyWrite[] writes,
        IdempotencyStamp? idempotency,
        TimeBudget budget,
        CancellationToken cancellationToken
    );

    /// <summary>Reads a key.</summary>
    ValueTask<ReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        TimeBudget budget,
        CancellationToken cancellationToken
    );

    /// <summary>Reads one page of a snapshot.</summary>
    ValueTask<ScanResult> ScanAsync(
        string keyspace,
        ScanQuery query,
        TimeBudget budget,
        CancellationToken cancellationToken
    );

    /// <summary>Runs a transaction over any ranges.</summary>
    ValueTask<TransactResult> TransactAsync(
        TransactRequest request,
        TimeBudget budget,
        CancellationToken cancellationToken
    );
}
