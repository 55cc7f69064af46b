using GrainDb.Client;
using GrainDb.Client.Core.Leasing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Server.Backend;

/// <summary>Leases through the node in this silo.</summary>
internal sealed class NodeLeases(NodeAccess node) : ILeaseBackend
{
    public TimeProvider Time => TimeProvider.System;

    public CancellationToken Closed => node.Host.ApplicationStopped;

    private ILeaseStore Store => node.Get<ILeaseStore>();

    public Task<string> GrantAsync(TimeSpan ttl, QualifiedKey? key, CancellationToken cancellationToken) =>
        node.CallAsync(
            new("grant lease"),
            async left =>
            {
                var granted = key is { } locked
                    ? await Store.GrantForAsync(Of(locked), ttl, idempotency: null, left, cancellationToken)
                    : await Store.GrantAsync(ttl, idempotency: null, left, cancellationToken);
                return granted.OrThrow().Id;
            },
            cancellationToken
        );

    public async Task<Renewal> TryRenewAsync(string id, TimeSpan limit, CancellationToken cancellationToken) =>
        RenewalOf(
            await RenewAsync(timeout => Store.RenewAsync(id, timeout, cancellationToken), limit, cancellationToken)
        );

    public async Task<Renewal> TryRenewLockAsync(
        string id,
        QualifiedKey key,
        long token,
        TimeSpan limit,
        CancellationToken cancellationToken
    ) =>
        await RenewAsync(
            timeout => Store.RenewLockAsync(id, Of(key), new Timestamp((ulong)token), timeout, cancellationToken),
            limit,
            cancellationToken
        ) switch
        {
            { Failure: null, IsHeld: false } => Renewal.LockGone,
            { Failure: null, IsHeld: null } => Renewal.Failed,
            var result => RenewalOf(result),
        };

    public Task EndAsync(string id, CancellationToken cancellationToken) =>
        node.CallAsync(
            new("end lease") { IsNeverDelayed = true },
            async left => (await Store.EndAsync(id, left, cancellationToken))?.OrThrow(),
            cancellationToken
        );

    private static Renewal RenewalOf(LeaseResult result) =>
        result.Failure switch
        {
            null => Renewal.Renewed,
            { Code: ErrorCode.LeaseEnded } => Renewal.Ended,
            _ => Renewal.Failed,
        };

    private static LeasedKey Of(QualifiedKey key) => new(key.Keyspace, key.Key.Bytes.ToArray());

    /// <summary>Returns a failure as a result, so that it is not repeated: the lease's keeper decides that.</summary>
    private Task<LeaseResult> RenewAsync(
        Func<TimeSpan, Task<LeaseResult>> renew,
        TimeSpan limit,
        CancellationToken cancellationToken
    )
    {
        ObjectDisposedException.ThrowIf(Closed.IsCancellationRequested, typeof(GrainDbClient));
        return node.CallAsync(
            new("renew lease") { IsObserved = false, IsNeverDelayed = true },
            async left => await renew(limit < left ? limit : left),
            cancellationToken
        );
    }
}
