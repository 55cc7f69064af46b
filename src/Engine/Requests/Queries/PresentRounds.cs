using GrainDb.Engine.Catalog;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Finds a snapshot with all acknowledged writes, and the index's snapshot that matches it. A node's queries share each
/// round.
/// </summary>
internal sealed class PresentRounds(CatalogIndex index, IndexContext context, CoordinatorContext coordination)
{
    /// <summary>Over more ranges the short way saves little, and each could answer with a large commit.</summary>
    private const int MaxAskedRanges = 32;

    /// <summary>After it each query waits alone, so that a slow index does not delay the snapshots of others.</summary>
    private static readonly TimeSpan SharedWait = TimeSpan.FromSeconds(1);

    /// <summary>Keeps the snapshot of the entries young, so that its cursors last.</summary>
    private static readonly TimeSpan ReuseFor = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan BusyFor = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();

    /// <summary>The indexer's last answer. Its <c>Done</c> has moved on since, over the later changes.</summary>
    private IndexProgress _last = new();
    private LaterChanges _later = LaterChanges.None;

    /// <summary>While this lasts, rounds try the short way.</summary>
    private TimeBudget? _reuse;

    /// <summary>While this lasts, only an index whose keys are quiet tries the short way.</summary>
    private TimeBudget? _busy;

    private volatile bool _isIndexerNeeded;

    private SharedRounds<PresentRound> Rounds
    {
        get
        {
            lock (_gate)
                return field ??= new(context.Nodes.Scheduler, RunAsync);
        }
    }

    /// <summary>Returns the result of a round that begins after this call. Thread-safe.</summary>
    /// <param name="needsIndexer">Whether a later change meets the query, so that the short way is of no use.</param>
    public Task<PresentRound> NextAsync(bool needsIndexer)
    {
        if (needsIndexer)
            _isIndexerNeeded = true;
        return Rounds.NextAsync();
    }

    /// <summary>Rounds do not overlap.</summary>
    private async Task<PresentRound> RunAsync()
    {
        if (await TryExtendAsync())
            return new(_last.Done, _last, _later);
        var reuse = new TimeBudget(context.Time, ReuseFor);
        var present = await PresentSnapshot.SettleAsync(coordination, CancellationToken.None);
        _last = await context.AskAsync(index, present, SharedWait, CancellationToken.None);
        _later = LaterChanges.None;

        // The changes of an index that is behind would be dear to find. Only the indexer knows when one becomes wide.
        _reuse = _last.Shows(present) && _last.IsWide ? reuse : null;
        return new(present, _last, _later);
    }

    /// <summary>
    /// The short way: the ranges tell what has changed since the last round. That needs neither the clocks nor the
    /// indexer.
    /// </summary>
    private async Task<bool> TryExtendAsync()
    {
        if (_isIndexerNeeded)
        {
            // The next writes will probably meet such queries too.
            _isIndexerNeeded = false;
            _busy = new(context.Time, BusyFor);
            return false;
        }

        var wasQuiet = _last.Done > _last.UnchangedSince;
        if (_reuse is not { IsOver: false } || (!wasQuiet && _busy is { IsOver: false }))
            return false;
        try
        {
            var feed = new IndexFeed(index, context, _last.Done);
            if (feed.Ranges.Length > MaxAskedRanges)
                return false;
            if (
                await feed.FindAllSinceAsync(_last.Done, SharedWait) is var (changes, present)
                && _later.With(changes, feed.Map.Keyspace.Partitioning) is { } later
            )
            {
                _last = _last with { Done = present };
                _later = later;
                return true;
            }

            // One failure among many rounds is chance. One right after the indexer's answer would repeat.
            if (_later.IsEmpty)
                _busy = new(context.Time, BusyFor);
            return false;
        }
        catch (GrainDbException)
        {
            return false; // the indexer meets the same, and tells
        }
    }
}

/// <summary>The timestamp that a query needs, and how far the index has come, apart from the later changes.</summary>
internal sealed record PresentRound(Timestamp Present, IndexProgress Progress, LaterChanges Later);
