using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Has no lease, and grants none. <c>Cluster.Tests</c> calls the routes on real nodes.</summary>
internal sealed class FakeLeases : ILeaseStore
{
    public Task<LeaseResult> GrantAsync(
        TimeSpan timeToLive,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task<LeaseResult> RenewAsync(string id, TimeSpan timeout, CancellationToken cancellationToken) =>
        Task.FromResult(LeaseResult.Failed(Failure.NotApplied(ErrorCode.LeaseEnded, "the lease never existed")));

    public Task<LeaseResult> FindAsync(string id, TimeSpan timeout, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<Failure?> EndAsync(string id, TimeSpan timeout, CancellationToken cancellationToken) =>
        Task.FromResult<Failure?>(null);

    public Task<WriteResult> PutAsync(
        string id,
        string keyspace,
        KeyWrite put,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task<LeaseResult> GrantForAsync(
        LeasedKey key,
        TimeSpan timeToLive,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task<LeaseResult> RenewLockAsync(
        string id,
        LeasedKey key,
        Timestamp version,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => RenewAsync(id, timeout, cancellationToken);
}
