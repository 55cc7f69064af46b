using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Leases;

/// <summary>
/// Leases, as a node offers them in its process. A lease lives while its holder renews it, and its keys are deleted
/// when it ends. Expected failures are results: <see cref="Errors.ErrorCode.LeaseEnded"/> for a lease that has ended or
/// never existed, <see cref="Errors.ErrorCode.InvalidRequest"/> for a text that is no id, and
/// <see cref="Errors.ErrorCode.Unavailable"/> while the cluster has a node that does not know leases. Each timeout
/// limits the whole operation.
/// </summary>
/// <remarks>
/// A put of <see cref="ITransactionStore.TransactAsync"/> names its lease in <see cref="TransactWrite.Lease"/>.
/// </remarks>
public interface ILeaseStore
{
    /// <summary>Grants a lease in this node's region. One whose outcome is unknown ends by itself.</summary>
    /// <param name="timeToLive">Within the bounds of <see cref="LeaseLimits"/>, rounded up to milliseconds.</param>
    /// <param name="idempotency">Lets a repeated request get the same lease; null for none.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    Task<LeaseResult> GrantAsync(
        TimeSpan timeToLive,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Grants a lease that survives all that a key survives: it gets that key's home. The key need not exist, and is
    /// not written.
    /// </summary>
    /// <param name="key">A key of a strong keyspace.</param>
    /// <param name="timeToLive">As for <see cref="GrantAsync"/>.</param>
    /// <param name="idempotency">Lets a repeated request get the same lease; null for none.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    Task<LeaseResult> GrantForAsync(
        LeasedKey key,
        TimeSpan timeToLive,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Lets a lease live for its time to live from now. It is safe to repeat.</summary>
    Task<LeaseResult> RenewAsync(string id, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>
    /// Renews as <see cref="RenewAsync"/> does, and tells in <see cref="LeaseResult.IsHeld"/> whether the key of a lock
    /// still has a version.
    /// </summary>
    Task<LeaseResult> RenewLockAsync(
        string id,
        LeasedKey key,
        Timestamp version,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Reads a lease with its keys.</summary>
    Task<LeaseResult> FindAsync(string id, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Ends a lease. It is safe to repeat.</summary>
    /// <returns>Null when its keys are gone, also if it had ended before.</returns>
    Task<Failure?> EndAsync(string id, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>
    /// Stores a key that belongs to a lease, as <see cref="IKeyValueStore.WriteAsync"/> stores others. A condition that
    /// does not hold is <see cref="Errors.ErrorCode.VersionMismatch"/>, with the key's version.
    /// </summary>
    /// <param name="id">The lease.</param>
    /// <param name="keyspace">Name of a strong keyspace.</param>
    /// <param name="put">A put without an expiry. It may have a condition.</param>
    /// <param name="idempotency">Lets a repeated request take effect once; null for none.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up: the put may still commit.</param>
    Task<WriteResult> PutAsync(
        string id,
        string keyspace,
        KeyWrite put,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}
