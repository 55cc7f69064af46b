using GrainDb.Engine.Catalog;
using GrainDb.Engine.Feeds;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// A scan can cost a thousand times what the index would. If every query scanned while its index is not ready, the
/// scans would keep the index behind. So a node lets one query at a time scan in place of an index. The others wait in
/// line, and only the first of them watches the scan and the index, so that more callers cause no more work.
/// Thread-safe.
/// </summary>
internal sealed class FallbackScans(CatalogIndex index, IndexContext context)
{
    /// <summary>So long a scan that has not ended keeps its place for its next page.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan AskEvery = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private readonly FairSemaphore _firstInLine = new(1, context.Time);
    private readonly Signal _pageEnded = new();
    private int _runningPages;

    /// <summary>The resume key of the scan that keeps the place between two pages, and for how long.</summary>
    private (byte[] ResumeKey, TimeBudget Time)? _kept;

    // Only the first in line begins a question, and only one is under way.
    private Task _asking = Task.CompletedTask;
    private volatile IndexProgress _progress = new();

    public CatalogIndex Index => index;

    /// <summary>Waits until a query may scan, or until the index has caught up with it.</summary>
    /// <param name="needed">What the index must have reached; null if the query does not want the index again.</param>
    /// <param name="budget">How long it may wait.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    public async Task<FallbackTurn> WaitAsync(Timestamp? needed, TimeBudget budget, CancellationToken cancellationToken)
    {
        if (!await _firstInLine.TryEnterAsync(budget.Left, cancellationToken))
            return FallbackTurn.TimeIsOver;
        try
        {
            for (var pageEnded = Task.CompletedTask; budget.CanWait; )
            {
                if (pageEnded.IsCompleted)
                    pageEnded = _pageEnded.NextAsync();
                if (needed is { } timestamp && _progress.IsWide && _progress.Shows(timestamp))
                    return FallbackTurn.IndexCaughtUp;
                if (TryBeginScan())
                    return FallbackTurn.Scan;
                if (needed is not null && _asking.IsCompleted)
                    _asking = AskAsync();
                await pageEnded.WaitAsync(budget.AtMost(AskEvery), context.Time, cancellationToken).Quietly();
                cancellationToken.ThrowIfCancellationRequested();
            }

            return FallbackTurn.TimeIsOver;
        }
        finally
        {
            _firstInLine.Leave();
        }
    }

    /// <summary>
    /// A later page never waits, because its cursor is of no use to the index. It only keeps new scans from beginning.
    /// </summary>
    public void BeginLaterPage(byte[] resumeKey)
    {
        lock (_gate)
        {
            _runningPages++;
            if (_kept is var (awaited, _) && awaited.SequenceEqual(resumeKey))
                _kept = null;
        }
    }

    /// <summary>Call it after <see cref="FallbackTurn.Scan"/>, and after <see cref="BeginLaterPage"/>.</summary>
    /// <param name="next">The resume key, if the caller is about to ask for the next page.</param>
    public void EndPage(byte[]? next)
    {
        lock (_gate)
        {
            _runningPages--;
            if (next is not null)
                _kept = (next, new(context.Time, KeptFor));
        }

        _pageEnded.Raise();
    }

    private bool TryBeginScan()
    {
        lock (_gate)
        {
            if (_runningPages > 0 || _kept is { Time.IsOver: false })
                return false;
            _runningPages++;
            return true;
        }
    }

    /// <summary>Nobody awaits this, because an indexer that is out of reach must not delay the scans.</summary>
    private async Task AskAsync()
    {
        _progress = await context.AskAsync(index, Timestamp.Zero, KeptFor, CancellationToken.None);
        await Task.Delay(AskEvery / 2, context.Time);
    }
}

/// <summary>How the wait of a query in <see cref="FallbackScans"/> has ended.</summary>
internal enum FallbackTurn
{
    /// <summary>It may scan, and must then call <see cref="FallbackScans.EndPage"/>.</summary>
    Scan,

    IndexCaughtUp,

    TimeIsOver,
}
