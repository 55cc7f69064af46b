using GrainDb.Interfaces.Leases;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Lets the API describe the routes for operators. <c>Cluster.Tests</c> calls them on real nodes.</summary>
internal sealed class FakeLeaseDirectory : ILeaseDirectory
{
    public Task<LeasePage> ListAsync(string? after, int limit, TimeSpan timeout, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<ListedLease> FindAsync(string digest, TimeSpan timeout, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<Failure?> EndAsync(string digest, TimeSpan timeout, CancellationToken cancellationToken) =>
        throw new NotSupportedException();
}
