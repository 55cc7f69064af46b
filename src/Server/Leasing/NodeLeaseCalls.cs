using GrainDb.Client.Core.Leasing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Server.Leasing;

/// <summary>Leases through the node in this silo.</summary>
internal sealed class NodeLeaseCalls(NodeAccess node) : ILeaseCalls
{
    public TimeProvider Time => TimeProvider.System;

    public CancellationToken Closed => node.Stopped;

    public async Task<string> GrantAsync(TimeSpan ttl, LockKey? key, CancellationToken cancellationToken)
    {
        var result = await node.RunAsync(
            async () =>
                key is null
                    ? await node.Leases.GrantAsync(ttl, idempotency: null, node.Timeout, cancellationToken)
                    : await node.Leases.GrantForAsync(Of(key), ttl, idempotency: null, node.Timeout, cancellationToken),
            cancellationToken
        );
        return NodeAccess.Require(result).Id;
    }

    public async Task<Renewal> TryRenewAsync(string id, TimeSpan limit, CancellationToken cancellationToken) =>
        RenewalOf(
            await RenewAsync(
                timeout => node.Leases.RenewAsync(id, timeout, cancellationToken),
                limit,
                cancellationToken
            )
        );

    public async Task<Renewal> TryRenewLockAsync(
        string id,
        LockKey key,
        long token,
        TimeSpan limit,
        CancellationToken cancellationToken
    ) =>
        await RenewAsync(
            timeout => node.Leases.RenewLockAsync(id, Of(key), new Timestamp((ulong)token), timeout, cancellationToken),
            limit,
            cancellationToken
        ) switch
        {
            { Failure: null, IsHeld: false } => Renewal.LockGone,
            { Failure: null, IsHeld: null } => Renewal.Failed,
            var result => RenewalOf(result),
        };

    public async Task EndAsync(string id, CancellationToken cancellationToken)
    {
        var failure = await node.RunAsync(
            async () => await node.Leases.EndAsync(id, node.Timeout, cancellationToken),
            cancellationToken
        );
        if (failure is not null)
            throw new GrainDbException(failure);
    }

    /// <summary>After the silo has stopped, nothing is temporary.</summary>
    public FailureKind Classify(Exception exception) =>
        (exception as GrainDbException)?.Failure switch
        {
            { Code: ErrorCode.LeaseEnded } => FailureKind.LeaseEnded,
            { Code: ErrorCode.VersionMismatch } => FailureKind.VersionMismatch,
            { Code: ErrorCode.CursorCompacted } => FailureKind.CursorCompacted,
            { Retryable: true } or { Outcome: Outcome.Unknown } when !node.HasStopped => FailureKind.Temporary,
            _ => FailureKind.Final,
        };

    private Task<LeaseResult> RenewAsync(
        Func<TimeSpan, Task<LeaseResult>> renew,
        TimeSpan limit,
        CancellationToken cancellationToken
    )
    {
        ObjectDisposedException.ThrowIf(node.HasStopped, typeof(LocalDatabase));
        return node.RunAsync(async () => await renew(limit < node.Timeout ? limit : node.Timeout), cancellationToken);
    }

    private static Renewal RenewalOf(LeaseResult result) =>
        result.Failure switch
        {
            null => Renewal.Renewed,
            { Code: ErrorCode.LeaseEnded } => Renewal.Ended,
            _ => Renewal.Failed,
        };

    private static LeasedKey Of(LockKey key) => new(key.Keyspace, key.Key);
}
