using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>What the indexers and queries of a node share.</summary>
internal sealed record IndexContext(
    ICatalog Catalog,
    INodes Nodes,
    RangeRouter Router,
    KeyValueStore Keys,
    KeyLookups Lookups,
    SystemTransactions Transactions,
    HybridLogicalClock Clock,
    TimeProvider Time
)
{
    /// <summary>The time limit of an indexer's calls.</summary>
    public static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    public required IndexSizes Sizes { get; init; }

    public required MemoryGuard Memory { get; init; }

    /// <inheritdoc cref="NodeBounds.MaxSortedMatches"/>
    public required int MaxSortedMatches { get; init; }

    /// <inheritdoc cref="NodeBounds.MissesBeforeChange"/>
    public required int MissesBeforeChange { get; init; }

    /// <summary>Whether lenient filters and entries may be used. Nodes of 0.7.0 know neither.</summary>
    public bool MayBeLenient => Catalog.Current!.AllNodesKnow(NodeRow.FormatOf080);

    /// <summary>Whether all ranges compute differences. Those of 0.7.0 do not.</summary>
    public bool HasDifferences => Catalog.Current!.AllNodesKnow(NodeRow.FormatOf080) && !IndexFaults.NoDifferences;

    /// <summary>Whether one call can ask several ranges for their changes. Nodes of 0.7.0 answer for one.</summary>
    public bool MayAskRangesTogether => Catalog.Current!.AllNodesKnow(NodeRow.FormatOf080);

    /// <summary>Asks the indexer, at the leader of the index's first range.</summary>
    public ValueTask<IndexProgress> AskAsync(
        CatalogIndex index,
        Timestamp atLeast,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(Time, timeout);
        return Router.RunAsync(
            RequestKind.Read,
            view =>
                index.FindEntries(view) is { } entries
                    ? Router.Leader(entries.Ranges[0].Id).CatchUpAsync(new(atLeast, budget.LeftForCallee))
                    : new(new IndexProgress { Problem = $"keyspace {index.Entries} is not created yet" }),
            timeout,
            cancellationToken,
            view => [index.FindEntries(view)?.Ranges[0]]
        );
    }

    /// <summary>The progress that the nearest replica has stored; null if it cannot be read.</summary>
    public async Task<IndexProgress?> ReadStoredAsync(
        CatalogIndex index,
        bool isLocalOnly,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var nearest = new ReadConsistency(ReadLevel.Eventual, default, default, isLocalOnly);
        var row = await Keys.ReadAsync(
            index.Entries,
            ProgressRow.Key,
            Timestamp.Zero,
            nearest,
            timeout,
            cancellationToken
        );
        return row.Found ? ProgressRow.Decode(row.Value.Span).At(row.ReadTimestamp) : null;
    }

    public TimeSpan LagOf(IndexProgress progress) =>
        TimeSpan.FromMilliseconds(
            progress.Done.IsZero ? 0 : Math.Max(0, Clock.Now().Milliseconds - progress.Done.Milliseconds)
        );
}
