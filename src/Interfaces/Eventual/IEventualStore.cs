using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Eventual;

/// <summary>
/// The operations on eventual keyspaces that a node offers to the API in its process. The store finds the key's
/// partition. If this node has a replica of it, that replica coordinates the request, else a replica on another node
/// does. Expected failures are results, not exceptions. Keys are the user's keys. Strong keyspaces fail with
/// <see cref="Errors.ErrorCode.UnsupportedForFamily"/>.
/// </summary>
public interface IEventualStore
{
    /// <summary>Writes one key.</summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="write">What to write.</param>
    /// <param name="level">
    /// How many replicas must store it durably before the answer. It goes to all in any case.
    /// </param>
    /// <param name="idempotency">
    /// Lets a repeated request take effect once; null for none. One replica in each region then coordinates all
    /// requests with the same idempotency key, and stores the result with the effect. While that replica is down, the
    /// request fails with <see cref="Errors.ErrorCode.Unavailable"/> and has no effect.
    /// </param>
    /// <param name="timeout">
    /// Limit for the whole operation. A write that a replica may have stored by then is
    /// <see cref="Errors.ErrorCode.OutcomeUnknown"/>.
    /// </param>
    /// <param name="cancellationToken">The caller gave up: the write can still happen.</param>
    ValueTask<EventualWriteResult> WriteAsync(
        string keyspace,
        EventualWrite write,
        EventualLevel level,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Reads one key from all replicas, at level local from those of one region, and merges their states.
    /// </summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="key">The user's key.</param>
    /// <param name="level">
    /// How many replicas must answer. If more than one, so many also have the merged state before the answer.
    /// </param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    ValueTask<EventualReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        EventualLevel level,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Lists resolved conflicts, newest first, from all replicas that answer; each conflict once.</summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="after">The last conflict of the previous page; null for the first page.</param>
    /// <param name="limit">Most entries, at least 1.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    Task<ConflictPage> ListConflictsAsync(
        string keyspace,
        ConflictPosition? after,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Durably removes the recorded conflicts that one write won, after a person has checked them. Values do not
    /// change.
    /// </summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="key">The user's key.</param>
    /// <param name="winner">The write that won (<see cref="ConflictRecord.Winner"/>).</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    Task<ConflictDismissal> DismissConflictAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        Dot winner,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Schedules a comparison of all replicas of a partition. Returns null on success. Fails with
    /// <see cref="Errors.ErrorCode.RangeNotFound"/>, or <see cref="Errors.ErrorCode.UnsupportedForFamily"/> for a range
    /// of a strong keyspace.
    /// </summary>
    Task<Failure?> RepairAsync(RangeId partition, TimeSpan timeout, CancellationToken cancellationToken);
}
