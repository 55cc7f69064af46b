using GrainDb.Client.Core;
using GrainDb.Client.Core.Leasing;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

public sealed partial class Keyspace<T>
{
    /// <summary>The lease of all its puts; null for none.</summary>
    internal string? LeaseId { get; private init; }

    /// <summary>
    /// The same keyspace, whose puts store keys that belong to a lease, also in a <see cref="TransactionRequest"/>.
    /// They take no <c>ttl</c>, and fail with <c>lease_ended</c> after the lease. A later write without the lease takes
    /// a key out of it. Increments, and puts of an interactive transaction, refuse this view.
    /// </summary>
    /// <param name="lease">The lease.</param>
    public Keyspace<T> With(Lease lease)
    {
        ArgumentNullException.ThrowIfNull(lease);
        return WithLease(lease.Id);
    }

    /// <summary>
    /// Takes a lock, and waits while another holder has it. Waiters have no order. A lock is not reentrant: its holder
    /// would wait for itself.
    /// </summary>
    /// <remarks>
    /// Each waiter follows the key with a change feed, and counts towards a node's limit of those. It keeps waiting
    /// through an outage, but throws if one of its other calls fails for the client's whole timeout. If the node that
    /// serves the feed hangs, the client goes to another one after 15 s, and other waiters can take the lock meanwhile.
    /// </remarks>
    /// <param name="key">The key of the lock. It exists while the lock is held; let nothing else write it.</param>
    /// <param name="value">Tells others who holds the lock.</param>
    /// <param name="ttl">How long the lock outlives a holder that dies: 2 s to 1 h, by default 10 s.</param>
    /// <param name="cancellationToken">Ends the wait, and leaves no lock behind.</param>
    public async Task<LockHandle> LockAsync(
        Key key,
        T value,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    ) => HandleOf(key, await Contend(key, value, ttl).LockAsync(cancellationToken));

    /// <summary>Like <see cref="LockAsync"/>, but does not wait.</summary>
    /// <param name="key">The key of the lock.</param>
    /// <param name="value">Tells others who holds the lock.</param>
    /// <param name="ttl">How long the lock outlives a holder that dies: 2 s to 1 h, by default 10 s.</param>
    /// <param name="cancellationToken">Ends the call, and leaves no lock behind.</param>
    /// <returns>Null if the lock is taken.</returns>
    public async Task<LockHandle?> TryLockAsync(
        Key key,
        T value,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    ) => await Contend(key, value, ttl).TryLockAsync(cancellationToken) is { } held ? HandleOf(key, held) : null;

#pragma warning disable RS0026 // Overloads with optional parameters: their third parameters tell them apart.
    /// <summary>
    /// Runs the work while this program holds a lock, whose ttl is 10 s. After a loss it waits until the work has
    /// returned, and then competes again, also through outages of the database. If the work ends or throws by itself,
    /// so does this, and releases the lock.
    /// </summary>
    /// <remarks>
    /// If the work throws after a loss, this competes again only if the exception can follow from the loss: a
    /// cancellation, <c>version_mismatch</c>, <c>lease_ended</c> or a temporary failure of the database. It throws any
    /// other exception. If the work disposes the lock before any loss, its token is cancelled, and this ends with it.
    /// </remarks>
    /// <param name="key">The key of the lock.</param>
    /// <param name="value">Tells others who leads.</param>
    /// <param name="work">Gets the lock, and a token that is cancelled when it must stop.</param>
    /// <param name="cancellationToken">Stops the work, releases the lock, and cancels the call.</param>
    public Task LeadAsync(
        Key key,
        T value,
        Func<LockHandle, CancellationToken, Task> work,
        CancellationToken cancellationToken = default
    ) => LeadAsync(key, value, ttl: null, work, cancellationToken);

    /// <summary>The same with another ttl.</summary>
    /// <param name="key">The key of the lock.</param>
    /// <param name="value">Tells others who leads.</param>
    /// <param name="ttl">How long the lock outlives a leader that dies: 2 s to 1 h; null for 10 s.</param>
    /// <param name="work">Gets the lock, and a token that is cancelled when it must stop.</param>
    /// <param name="cancellationToken">Stops the work, releases the lock, and cancels the call.</param>
    public Task LeadAsync(
        Key key,
        T value,
        TimeSpan? ttl,
        Func<LockHandle, CancellationToken, Task> work,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(work);
        return Contend(key, value, ttl)
            .LeadAsync((held, ending) => work(HandleOf(key, held), ending), cancellationToken);
    }
#pragma warning restore RS0026

    /// <summary>
    /// Returns the present holder of a lock, and then each change; null for none. The enumeration lasts until you end
    /// it.
    /// </summary>
    /// <remarks>
    /// If it has fallen behind the keyspace's retention, it goes on with the current holder.
    /// </remarks>
    /// <param name="key">The key of the lock.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    /// <exception cref="ValueFormatException">A holder's value is no <typeparamref name="T"/>.</exception>
    public IAsyncEnumerable<Entry<T>?> WatchLeaderAsync(Key key, CancellationToken cancellationToken = default) =>
        new KeyFollower(Backend, Name, key).FollowAsync(cancellationToken).Select(Format.ToEntry);

    internal Keyspace<T> WithLease(string id) => new(Backend, View, Format) { LeaseId = id, Rules = Rules };

    /// <summary>For a write that cannot name a lease. Its key would outlive the lease without a word.</summary>
    internal void RefuseLease(string write)
    {
        if (LeaseId is not null)
            throw new InvalidOperationException(
                $"{write} cannot belong to a lease. Use {nameof(PutAsync)} or {nameof(TransactionRequest)}."
                    + $"{nameof(TransactionRequest.Put)}, or the keyspace without {nameof(With)}."
            );
    }

    private LockContender Contend(Key key, T value, TimeSpan? ttl) =>
        new(
            Backend.Leases,
            new(Name, key.Copy()),
            ttl,
            async (lease, cancellationToken) =>
            {
                RunningDelegate.Current = null; // taking a lock is never meant as a write of a transaction
                var version = await WithLease(lease).TryAddAsync(key, value, cancellationToken: cancellationToken);
                return version is null ? null : Versions.ToNumber(version);
            },
            new KeyFollower(Backend, Name, key).WaitUntilAbsentAsync
        );

    private LockHandle HandleOf(Key key, HeldLock held) => new(new(Backend, Name, BlobFormat.Instance), key, held);
}
