using System.Runtime.CompilerServices;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>Waits until an index is as fresh as a query's consistency demands. Thread-safe.</summary>
internal sealed class IndexWaits(IndexContext context, CoordinatorContext coordination)
{
    private readonly ConditionalWeakTable<CatalogIndex, PresentRounds> _rounds = [];

    /// <summary>By the index's id, which outlives a view of the catalog.</summary>
    private readonly Dictionary<Guid, FallbackScans> _fallbacks = [];

    /// <summary>Where queries wait for which the index is not ready.</summary>
    public FallbackScans FallbackOf(CatalogIndex index)
    {
        lock (_fallbacks)
        {
            if (_fallbacks.TryGetValue(index.Id, out var known))
                return known;
            foreach (var (id, fallback) in _fallbacks)
            {
                if (!context.Catalog.Current!.Indexes.ContainsKey(fallback.Index.Entries))
                    _fallbacks.Remove(id);
            }

            return _fallbacks[index.Id] = new(index, context);
        }
    }

    /// <summary>Returns the snapshots to read, or why the index cannot serve.</summary>
    /// <param name="index">The index.</param>
    /// <param name="query">The query.</param>
    /// <param name="readEarly">
    /// Begins to read at the snapshots of the last round while the next one runs. It returns null if it does not.
    /// </param>
    /// <param name="budget">The time to wait.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    public async Task<IndexSnapshot> WaitAsync(
        CatalogIndex index,
        ParsedQuery query,
        Func<IndexSnapshot, IndexPage?> readEarly,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var consistency = query.Request.Consistency;
        if (IndexFaults.NoWait)
            consistency = consistency with { Level = ReadLevel.Eventual };
        if (index.FindEntries(context.Catalog.Current!) is null)
            return new(Judge(index, new(), Timestamp.Zero));
        if (
            consistency.Level != ReadLevel.Linearizable
            && await FindFreshAsync(index, consistency, budget, cancellationToken) is { } last
        )
            return new(last);
        if (consistency.LocalOnly)
            return new(IndexProgress.Failed(index.NotReady("its nearest replica is too old, and fallback is none")));

        var rounds = _rounds.GetValue(index, key => new(key, context, coordination));
        var next = rounds.NextAsync(needsIndexer: false);
        var earlier =
            !next.IsCompleted && rounds.Extensible is { } known && !known.Later.MayMatch(query) ? known : null;
        var earlyPage = earlier is null ? null : readEarly(new(earlier.Progress) { Later = earlier.Later });
        var round = earlyPage is not null && IndexFaults.AnswersBeforeRound ? earlier : await InTimeAsync(next);
        if (round is not null && MayMatch(round))
            round = await InTimeAsync(rounds.NextAsync(needsIndexer: true));
        else if (round is not null && round.Progress.Shows(Timestamp.Later(round.Present, consistency.Seen)))
            return new(round.Progress) { Later = round.Later, EarlyPage = ExtendsEarlier(round) ? earlyPage : null };

        if (round is null)
            return new(IndexProgress.Failed(index.NotReady("its indexer does not respond in time")));
        var (present, progress, later, _) = round;
        present = Timestamp.Later(present, consistency.Seen);

        // An earlier round may have served the wish for the indexer, so that this one has later changes again.
        if (progress.Shows(present) && !MayMatch(round))
            return new(progress) { Later = later };
        if (!later.IsEmpty || (progress is not { Failure: null, IsBuilt: false } && !budget.IsOver))
            progress = await context.AskAsync(index, present, budget.Left, cancellationToken);
        return new(Judge(index, progress, present));

        bool ExtendsEarlier(PresentRound ended) => earlier is not null && ended.Extends(earlier);

        bool MayMatch(PresentRound ended) =>
            ended.Later.MayMatch(query, after: ExtendsEarlier(ended) ? earlier!.Present : Timestamp.Zero);

        async Task<PresentRound?> InTimeAsync(Task<PresentRound> shared)
        {
            await shared.WaitAsync(budget.Left, context.Time, cancellationToken).Quietly();
            cancellationToken.ThrowIfCancellationRequested();
            return shared.IsCompleted ? await shared : null;
        }
    }

    private IndexProgress Judge(CatalogIndex index, IndexProgress progress, Timestamp present)
    {
        if (progress.Shows(present))
            return progress;
        var state = progress.IsBuilt
            ? $"it is {context.LagOf(progress).TotalMilliseconds:0} ms behind"
            : "it is being built";
        return IndexProgress.Failed(
            index.NotReady(progress.Failure?.Detail ?? (progress.Problem is { } why ? $"{state}; {why}" : state))
        );
    }

    /// <summary>
    /// The stored row comes first, because a region has it even while it is cut off from the indexer.
    /// </summary>
    private async Task<IndexProgress?> FindFreshAsync(
        CatalogIndex index,
        ReadConsistency consistency,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        if (
            await context.ReadStoredAsync(index, consistency.LocalOnly, budget.Left, cancellationToken) is { } stored
            && IsFresh(stored)
        )
            return stored;
        return
            !consistency.LocalOnly
            && await context.AskAsync(index, Timestamp.Zero, budget.Left, cancellationToken) is var last
            && IsFresh(last)
            ? last
            : null;

        bool IsFresh(IndexProgress progress) =>
            progress.Shows(consistency.Seen)
            && (
                consistency.Level != ReadLevel.Bounded
                || FollowerReader.AgeOf(progress.Done, context.Clock) <= consistency.MaxStaleness
            );
    }
}

/// <summary>What one query reads by an index.</summary>
/// <param name="Progress">Names the snapshots of the keys and of the entries, or why the index cannot serve.</param>
internal sealed record IndexSnapshot(IndexProgress Progress)
{
    /// <summary>The keys whose entries are outdated. None of them meets the query.</summary>
    public LaterChanges Later { get; init; } = LaterChanges.None;

    /// <summary>
    /// A page that has begun to read the same entries at an earlier snapshot of the keys; null if there is none. Of its
    /// keys, only those in <see cref="Later"/> have changed since.
    /// </summary>
    public IndexPage? EarlyPage { get; init; }
}
