using GrainDb.Client.Core.Transactions;

namespace GrainDb.Client.Core.Backend;

internal static class Backends
{
    /// <summary>Starts the time limit for the rounds of one write that depends on a read.</summary>
    public static KeyUpdate BeginRounds(this IBackend backend, CancellationToken cancellationToken) =>
        new(
            backend.Time,
            backend.Timeout,
            pause => backend.PauseAsync(pause, cancellationToken),
            (claim, left) =>
            {
                var keys = Array.ConvertAll(claim.Keys, each =>
                    (new QualifiedKey(each.Key.Keyspace, new(each.Key.Key)), each.IsShared)
                );
                return backend.Transactions.TryClaimAsync(new(keys, claim.LastDuration), left, cancellationToken);
            }
        );

    /// <summary>
    /// A transaction takes only the name from a keyspace object. In a silo that also has a client of another cluster,
    /// it would silently read and write the keyspace of that name in the wrong database.
    /// </summary>
    public static void RequireSameHost(this IBackend transaction, IBackend keyspace)
    {
        if (transaction.IsOwnNode != keyspace.IsOwnNode)
            throw new InvalidOperationException(
                "A transaction cannot mix the client of this silo's node with a client over HTTP. "
                    + "Make its keyspaces and locks with the client that runs it."
            );
    }
}
