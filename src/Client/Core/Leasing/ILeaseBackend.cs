namespace GrainDb.Client.Core.Leasing;

/// <summary>The calls of leases and locks.</summary>
internal interface ILeaseBackend
{
    TimeProvider Time { get; }

    /// <summary>Cancelled when no call can reach the database any more.</summary>
    CancellationToken Closed { get; }

    /// <summary>Returns the id of a new lease, or throws. The lease of a lock gets the home of its key.</summary>
    Task<string> GrantAsync(TimeSpan ttl, QualifiedKey? key, CancellationToken cancellationToken);

    /// <summary>Tries once to renew a lease, for at most <paramref name="limit"/>.</summary>
    /// <exception cref="ObjectDisposedException">No later attempt can reach the database.</exception>
    Task<Renewal> TryRenewAsync(string id, TimeSpan limit, CancellationToken cancellationToken);

    /// <summary>The same for a lock. It is renewed only if its key was also found with the token's version.</summary>
    /// <exception cref="ObjectDisposedException">No later attempt can reach the database.</exception>
    Task<Renewal> TryRenewLockAsync(
        string id,
        QualifiedKey key,
        long token,
        TimeSpan limit,
        CancellationToken cancellationToken
    );

    /// <summary>Ends a lease, or throws.</summary>
    Task EndAsync(string id, CancellationToken cancellationToken);
}

/// <summary>What came of one attempt to renew a lease.</summary>
internal enum Renewal
{
    Renewed,

    /// <summary>The lease never lives again.</summary>
    Ended,

    /// <summary>The lease may still live, and its lock may still be held.</summary>
    Failed,

    /// <summary>The lease was renewed, but the key of its lock was deleted or written.</summary>
    LockGone,
}
