using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Leases;

/// <summary>A key that belongs to a lease.</summary>
/// <param name="Keyspace">Its keyspace.</param>
/// <param name="Key">The user's key.</param>
public sealed record LeasedKey(string Keyspace, ReadOnlyMemory<byte> Key);

/// <summary>A lease that is alive, or a failure.</summary>
public sealed record LeaseResult : IFailable<LeaseResult>
{
    /// <summary>
    /// Null on success. <see cref="Errors.ErrorCode.LeaseEnded"/> if the lease has ended, or never existed.
    /// </summary>
    public Failure? Failure { get; init; }

    /// <summary>Its id (<see cref="LeaseId"/>).</summary>
    public string Id { get; init; } = "";

    /// <summary>How long it lives after a renewal.</summary>
    public TimeSpan TimeToLive { get; init; }

    /// <summary>The commit timestamp of the last renewal, or of the grant.</summary>
    public Timestamp RenewedAt { get; init; }

    /// <summary>The earliest time at which it ends without another renewal, by the database's clock.</summary>
    public DateTimeOffset ExpiresAt => RenewedAt.ToTime() + TimeToLive;

    /// <summary>Its keys. Only <see cref="ILeaseStore.FindAsync"/> fills them in.</summary>
    public IReadOnlyList<LeasedKey> Keys { get; init; } = [];

    /// <summary>
    /// Whether the key of <see cref="ILeaseStore.RenewLockAsync"/> has its version; null if it could not be read.
    /// </summary>
    public bool? IsHeld { get; init; }

    /// <summary>Whether a grant with the same idempotency key took effect earlier. This is then its lease.</summary>
    public bool IsRepeated { get; init; }

    /// <summary>A failed request.</summary>
    public static LeaseResult Failed(Failure failure) => new() { Failure = failure };
}
