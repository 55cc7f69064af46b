using GrainDb.Client.Core.Transactions;

namespace GrainDb.Client.Http;

/// <summary>How the rounds of a <see cref="KeyUpdate"/> pause and queue over HTTP.</summary>
internal static class UpdateRounds
{
    public static KeyUpdate Begin(Transport transport, CancellationToken cancellationToken) =>
        new(
            transport.Time,
            transport.Timeout,
            pause => transport.PauseAsync(pause, cancellationToken),
            (claim, left) =>
                ClaimAsync(
                    transport.Within(left),
                    new(
                        Array.ConvertAll(claim.Keys, each =>
                            (new QualifiedKey(each.Key.Keyspace, new(each.Key.Key)), each.IsShared)
                        ),
                        claim.LastDuration
                    ),
                    cancellationToken
                )
        );

    private static async Task<Func<Task>?> ClaimAsync(
        Transport transport,
        ClaimRequest<QualifiedKey> claim,
        CancellationToken cancellationToken
    )
    {
        try
        {
            if (
                await TransactionLink.TryQueueAsync(transport, new(), claim, isOptional: true, cancellationToken)
                is not { } link
            )
                return null;
            return () => cancellationToken.IsCancellationRequested ? link.RollBackAsync() : link.CommitNothingAsync();
        }
        catch (GrainDbException)
        {
            return null; // the next round meets the same failure, if it matters
        }
    }
}
