using GrainDb.Client.Core.Leasing;

namespace GrainDb.Client;

/// <summary>
/// A lease that this program renews, each time a third of its <see cref="Ttl"/> has passed. The keys that
/// <see cref="Keyspace{T}.With"/> stores with it are deleted when it ends. <b>Dispose it</b>, or it lives as long as
/// its client.
/// </summary>
public sealed class Lease : IAsyncDisposable
{
    private readonly LeaseKeeper _keeper;

    internal Lease(LeaseKeeper keeper) => _keeper = keeper;

    /// <summary>Its id. Every writer who knows it can use and end the lease.</summary>
    public string Id => _keeper.Id;

    /// <summary>How long it lives after a renewal.</summary>
    public TimeSpan Ttl => _keeper.Ttl;

    /// <summary>
    /// Cancelled when this program can no longer count on the lease: it has ended or is disposed, or nine tenths of its
    /// <see cref="Ttl"/> have passed since the last acknowledged renewal was sent. In the last case the renewals go on,
    /// so its keys may stay until you dispose it.
    /// </summary>
    public CancellationToken Lost => _keeper.Lost;

    /// <summary>
    /// Ends the lease, and waits until its keys are gone. It never throws: if the database does not respond, the end is
    /// retried in the background, for at most its <see cref="Ttl"/>.
    /// </summary>
    public ValueTask DisposeAsync() => _keeper.DisposeAsync();
}
