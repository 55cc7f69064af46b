namespace GrainDb.Interfaces.Keys;

/// <summary>
/// The operations on strong keyspaces that a node offers to the API in its process. The store finds the key's range and
/// calls its leader, without a network call if the leader is local. It retries within the timeout only when nothing can
/// have been proposed. Expected failures are results, not exceptions. Keys are the user's keys.
/// </summary>
public interface IKeyValueStore
{
    /// <summary>Commits one write; linearizable.</summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="write">What to write.</param>
    /// <param name="options">Durability level and idempotency.</param>
    /// <param name="timeout">
    /// Limit for the whole operation. A write that was proposed and is not committed by then is <c>OutcomeUnknown</c>.
    /// </param>
    /// <param name="cancellationToken">The caller gave up: the write may still commit.</param>
    ValueTask<WriteResult> WriteAsync(
        string keyspace,
        KeyWrite write,
        WriteOptions options,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Reads the newest version at <paramref name="asOf"/> (zero: now, as <paramref name="consistency"/> says).
    /// </summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="key">The user's key.</param>
    /// <param name="asOf">
    /// Snapshot, or zero. All replicas give the same answer at a snapshot, so the consistency then only decides which
    /// replicas may serve it.
    /// </param>
    /// <param name="consistency">What the read must see, and whether followers may serve it.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    ValueTask<ReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        Timestamp asOf,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Reads a key linearizably if this node leads it and need not wait. It keeps no reference to the key.
    /// </summary>
    /// <returns>Never a failure; null if only <see cref="ReadAsync"/> can tell.</returns>
    ReadResult? TryRead(string keyspace, ReadOnlyMemory<byte> key);

    /// <summary>Reads one page of a snapshot over any number of ranges.</summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="query">What to scan.</param>
    /// <param name="consistency">What the scan must see, and whether followers may serve it.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    ValueTask<ScanResult> ScanAsync(
        string keyspace,
        ScanQuery query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Reads a page of the retained versions of a key.</summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="key">The user's key.</param>
    /// <param name="query">Which versions.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    ValueTask<HistoryResult> HistoryAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        HistoryQuery query,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}
