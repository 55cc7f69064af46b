using GrainDb.Client.Core.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Server;

/// <summary>Begins the transactions of a silo with their claims, for delegates and for updates.</summary>
internal static class LocalClaims
{
    /// <summary>The node releases the claim of a begin that is cancelled.</summary>
    public static Task<TransactionBegun> BeginAsync<TKey>(
        NodeAccess node,
        IsolationLevel? isolation,
        ClaimRequest<TKey>? claim,
        Func<TKey, ConflictKey> nameOf,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var options = new TransactionOptions(
            isolation,
            ReadOnly: false,
            Timestamp.Zero,
            TransactionLimits.DefaultDuration
        )
        {
            Claim = Select(isShared: false),
            SharedClaim = Select(isShared: true),
            LastDuration = claim?.LastDuration ?? TimeSpan.Zero,
            RefusesClaims = claim is null,
        };
        return node.RunAsync(
            async () => await node.Transactions.BeginAsync(options, timeout, cancellationToken),
            cancellationToken
        );

        ConflictKey[]? Select(bool isShared) =>
            claim?.Keys.Where(key => key.IsShared == isShared).Select(key => nameOf(key.Key)).ToArray();
    }

    public static KeyUpdate BeginRounds(NodeAccess node, CancellationToken cancellationToken)
    {
        return new(TimeProvider.System, node.Timeout, pause => Task.Delay(pause, cancellationToken), ClaimAsync);

        async Task<Func<Task>?> ClaimAsync(
            ClaimRequest<(string Keyspace, ReadOnlyMemory<byte> Key)> claim,
            TimeSpan left
        )
        {
            var begun = await BeginAsync(
                node,
                isolation: null,
                claim,
                static key => new(key.Keyspace, key.Key),
                left,
                cancellationToken
            );
            return begun.Failure is null
                ? () => node.RunAsync(() => ReleaseAsync(begun.Id), CancellationToken.None)
                : null;
        }

        // A commit without writes tells the queue that the turn was used.
        async ValueTask<Failure?> ReleaseAsync(TransactionId id) =>
            cancellationToken.IsCancellationRequested
                ? await node.Transactions.RollbackAsync(id, apiKeyId: null, node.Timeout, CancellationToken.None)
                : (
                    await node.Transactions.CommitAsync(id, apiKeyId: null, idempotency: null, node.Timeout, CancellationToken.None)
                ).Failure;
    }
}
