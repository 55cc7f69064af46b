using GrainDb.Engine.Catalog;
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

    private IndexProgress _last = new();
    private long _askedAt;

    /// <summary>Rounds must not overlap.</summary>
    public async Task<PresentRound> RunAsync()
    {
        if (await TryExtendAsync() is { } done)
            return new(done, _last = _last with { Done = done });
        _askedAt = context.Time.GetTimestamp();
        var present = await PresentSnapshot.SettleAsync(coordination, CancellationToken.None);
        return new(present, _last = await context.AskAsync(index, present, SharedWait, CancellationToken.None));
    }

    /// <summary>
    /// If no key has changed, the last pair still holds. That needs neither the clocks nor the indexer.
    /// </summary>
    private async Task<Timestamp?> TryExtendAsync()
    {
        if (!_last.IsWide)
            return null; // only the indexer knows when that changes
        var wasQuiet = _last.Shows(_last.UnchangedSince.Next) && context.Time.GetElapsedTime(_askedAt) < ReuseFor;
        try
        {
            return wasQuiet && new IndexFeed(index, context, _last.Done) is { Ranges.Length: <= MaxAskedRanges } feed
                ? await feed.FindUnchangedUntilAsync(_last.Done, SharedWait)
                : null;
        }
        catch (GrainDbException)
        {
            return null; // the indexer meets the same, and tells
        }
    }
}

/// <summary>The timestamp that a query needs, and how far the index has come.</summary>
internal sealed record PresentRound(Timestamp Present, IndexProgress Progress);
