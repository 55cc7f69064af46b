using GrainDb.Interfaces.Errors;

namespace GrainDb.Interfaces.Leases;

/// <summary>Leases as operators see them: by their digests, which must be valid, and never with their ids.</summary>
internal interface ILeaseDirectory
{
    /// <summary>Lists the living leases after a digest, or from the first one. A page can be shorter.</summary>
    Task<LeasePage> ListAsync(string? after, int limit, TimeSpan timeout, CancellationToken cancellationToken);

    /// <exception cref="GrainDbException">It has ended, or its keyspace does not answer.</exception>
    Task<ListedLease> FindAsync(string digest, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>As <see cref="ILeaseStore.EndAsync"/>.</summary>
    Task<Failure?> EndAsync(string digest, TimeSpan timeout, CancellationToken cancellationToken);
}
