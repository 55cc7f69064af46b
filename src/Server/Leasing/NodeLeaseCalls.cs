using GrainDb.Interfaces.Errors;
using GrainDb.Shared.Leasing;

namespace GrainDb.Server.Leasing;

/// <summary>Leases through the node in this silo.</summary>
internal sealed class NodeLeaseCalls(NodeAccess node) : ILeaseCalls
{
    public TimeProvider Time => TimeProvider.System;

    public CancellationToken Closed => node.Stopped;

    public async Task<string> GrantAsync(TimeSpan ttl, CancellationToken cancellationToken)
    {
        var result = await node.RunAsync(
            async () => await node.Leases.GrantAsync(ttl, idempotency: null, node.Timeout, cancellationToken),
            cancellationToken
        );
        return NodeAccess.Require(result).Id;
    }

    public async Task<Renewal> TryRenewAsync(string id, TimeSpan limit, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(node.HasStopped, typeof(LocalDatabase));
        var timeout = limit < node.Timeout ? limit : node.Timeout;
        var result = await node.RunAsync(
            async () => await node.Leases.RenewAsync(id, timeout, cancellationToken),
            cancellationToken
        );
        return result.Failure switch
        {
            null => Renewal.Renewed,
            { Code: ErrorCode.LeaseEnded } => Renewal.Ended,
            _ => Renewal.Failed,
        };
    }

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
}
