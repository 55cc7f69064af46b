using System.Runtime.CompilerServices;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Queries;

/// <summary>
/// A range takes writes faster than an indexer can follow them. So a request with many writes first waits until the
/// indexes of its keys are fresh: a load or a deletion then takes longer, and the queries beside it do not. No answer
/// depends on the wait. Thread-safe.
/// </summary>
/// <param name="context">The node.</param>
/// <param name="leastWrites">A request with fewer writes never waits.</param>
internal sealed class BulkWrites(IndexContext context, int leastWrites)
{
    /// <summary>An index counts as fresh with this lag, so that it can work beside the next request.</summary>
    private static readonly TimeSpan FreshLag = TimeSpan.FromMilliseconds(50);

    /// <summary>An index that is far behind slows a writer down, but does not stop it.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    /// <summary>Waiting for an indexer that is out of reach helps no query, so it is not asked for this time.</summary>
    private static readonly TimeSpan RestAfterFailure = TimeSpan.FromSeconds(5);

    private readonly ConditionalWeakTable<CatalogIndex, StrongBox<TimeBudget>> _resting = [];

    /// <summary>
    /// Call it before the request has prepared anything. An index that is being built or has stalled answers at once.
    /// </summary>
    /// <returns>The time that is left for the request, which is at least three quarters.</returns>
    public async ValueTask<TimeSpan> WaitForIndexesAsync(
        IReadOnlyList<TransactWrite> writes,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (writes.Count < leastWrites || context.Catalog.Current is not { Indexes.Count: > 0 } view)
            return timeout;
        var budget = new TimeBudget(context.Time, timeout);
        await WaitForAsync(IndexesOf(writes, view), timeout, cancellationToken);
        return budget.Left;
    }

    /// <summary>Delays the answer to a step of a deletion, whose keys only its leader has seen.</summary>
    public Task WaitAfterDeletionAsync(
        string keyspace,
        int keys,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        keys >= leastWrites && context.Catalog.Current?.FindActive(keyspace) is { } map
            ? WaitForAsync(map.Indexes, timeout, cancellationToken)
            : Task.CompletedTask;

    private async Task WaitForAsync(
        IEnumerable<CatalogIndex> indexes,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var wait = timeout / 4 < LongestWait ? timeout / 4 : LongestWait;
        var fresh = context.Clock.Now().Add(-FreshLag);
        await Task.WhenAll(indexes.Select(WaitAsync));

        async Task WaitAsync(CatalogIndex index)
        {
            if (_resting.TryGetValue(index, out var rest) && !rest.Value.IsOver)
                return;
            if (await context.AskAsync(index, fresh, wait, cancellationToken) is { Failure: not null })
                _resting.AddOrUpdate(index, new(new(context.Time, RestAfterFailure)));
        }
    }

    private static IEnumerable<CatalogIndex> IndexesOf(IReadOnlyList<TransactWrite> writes, CatalogSnapshot view) =>
        writes is PackedWrites packed
            ? IndexesOf(packed.Keyspace, packed.Keys, view)
            : writes
                .GroupBy(each => each.Keyspace, each => each.Write.Key)
                .SelectMany(keys => IndexesOf(keys.Key, keys, view));

    private static IEnumerable<CatalogIndex> IndexesOf(
        string keyspace,
        IEnumerable<ReadOnlyMemory<byte>> keys,
        CatalogSnapshot view
    ) =>
        (view.FindActive(keyspace)?.Indexes ?? []).Where(index =>
            keys.Any(key => key.Span.StartsWith(index.Definition.Prefix) && key.Span.EndsWith(index.Definition.Suffix))
        );
}
