using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Lets the API describe the routes of leases. <c>Cluster.Tests</c> calls them on real nodes.</summary>
internal sealed class FakeLeases : ILeaseStore
{
    public Task<LeaseResult> GrantAsync(
        TimeSpan timeToLive,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task<LeaseResult> RenewAsync(string id, TimeSpan timeout, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<LeaseResult> FindAsync(string id, TimeSpan timeout, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<Failure?> EndAsync(string id, TimeSpan timeout, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<WriteResult> PutAsync(
        string id,
        string keyspace,
        KeyWrite put,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();
}
