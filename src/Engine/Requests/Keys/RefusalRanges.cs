using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Keys;

/// <summary>Takes the refusals of <see cref="FinalRefusal"/> to the leaders of their ranges.</summary>
internal sealed class RefusalRanges(CatalogCache catalog, RangeRouter router) : IRefusalRanges
{
    public Failure? FindLostKeys(string name) => catalog.FindLostKeys(name);

    public async ValueTask<WriteResult> StoreAsync(
        IdempotencyStamp refusal,
        string keyspace,
        IReadOnlyList<ReadOnlyMemory<byte>> keys,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        // A restore that replaces the keyspace would take the refusal with it.
        var fence = new WriteFence(catalog);
        if (fence.Refusal is { } fenced)
            return WriteResult.Failed(fenced);
        var attempts = new WriteAttempts(WriteId.None, HasKey: true);
        return fence.Confirm(await router.WriteAsync(attempts, AttemptAsync, budget, cancellationToken));

        ValueTask<WriteResult> AttemptAsync(CatalogSnapshot snapshot, WriteAttempts _)
        {
            if (snapshot.FindActive(keyspace) is not { } map)
                return new(WriteResult.Failed(KeyRoute.NoKeyspace(keyspace)));
            var range = map.Ranges[keys.Min(key => map.IndexOf(map.RoutingKeyOf(key).Span))];
            return router.Leader(range.Id).WriteAsync(new RangeWrite([], range.Generation) { Idempotency = refusal });
        }
    }
}
