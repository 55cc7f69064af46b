using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Keys;

/// <summary>
/// One page of a count, a sum or groups, at a snapshot that is known. Its answer is small however many keys it passes,
/// so it asks several ranges at once, and time bounds it.
/// <para>
/// Invariant: the page has exactly the keys before its cursor. So it adds the ranges in their order, and drops all that
/// lies behind the first range that is not complete.
/// </para>
/// </summary>
/// <param name="map">The keyspace.</param>
/// <param name="whole">What to ask of each range, with the bounds of all.</param>
/// <param name="ranges">Reaches them.</param>
/// <param name="pageTime">When this time is over, the page ends.</param>
/// <param name="cancellationToken">The caller gave up.</param>
internal sealed class CountPlan(
    KeyspaceMap map,
    RangeScan whole,
    IRangeScans ranges,
    TimeBudget? pageTime,
    CancellationToken cancellationToken
)
{
    /// <summary>Each keeps the lane of one node busy, so more would let one caller occupy a large cluster.</summary>
    public const int RangesAtOnce = 4;

    /// <summary>A page ends soon after so many keys, so that its numbers cannot overflow.</summary>
    public const int MaxKeys = 100_000_000;

    /// <summary>
    /// A long page begins no further range after this time, or after half of its own. Those that it has begun can then
    /// end in time, so nothing is dropped, and the caller can show its progress.
    /// </summary>
    public static readonly TimeSpan LastBegin = TimeSpan.FromSeconds(1);

    private readonly Tally _total = new(whole);

    private volatile bool _hasEnded;

    private bool IsLate => pageTime is { IsOver: true };

    /// <summary>A shorter page ends only when it is late or full, so a small count is one request.</summary>
    private bool IsLong => _total.Keys >= QueryLimits.MaxExaminedKeys;

    private bool MayBeginRange =>
        !_total.IsFull && !IsLate && !(IsLong && pageTime is { } time && time.Elapsed >= time.AtMost(LastBegin));

    /// <param name="before">The part of this page that has found the snapshot; null for none.</param>
    /// <param name="isFirstRangeAlone">
    /// Whether the page before has ended inside that range. This one may do the same, and would drop the others.
    /// </param>
    public async ValueTask<ScanResult> RunAsync(ScanResult? before, bool isFirstRangeAlone)
    {
        if (before is not null && _total.TryAdd(before) && !MayBeginRange)
            return before;
        var (current, last) = (map.IndexOf(whole.Start), map.LastIndexBelow(whole.End));
        var cursor = whole.Start;
        var asked = new Queue<Task<ScanResult>>([CountAsync(map.Ranges[current], cursor)]);
        try
        {
            for (var atOnce = isFirstRangeAlone ? 1 : RangesAtOnce; ; atOnce = RangesAtOnce)
            {
                while (asked.Count < atOnce && current + asked.Count <= last && MayBeginRange)
                {
                    var ahead = map.Ranges[current + asked.Count];
                    asked.Enqueue(CountAsync(ahead, ahead.Start));
                }

                if (asked.Count == 0)
                    return _total.ToPage(cursor);
                var part = await asked.Dequeue();

                // A failure repeats the whole page. After much work it is cheaper to let the next page meet it.
                if (part.Failure is not null)
                    return IsLong ? _total.ToPage(cursor) : part;
                if (!_total.TryAdd(part))
                    return _total.ToPage(cursor);
                if (part.ResumeKey is not null || current == last)
                    return _total.ToPage(part.ResumeKey);
                cursor = map.Ranges[++current].Start;
                if (_total.IsFull || (IsLate && asked.TryPeek(out var next) && !next.IsCompleted))
                    return _total.ToPage(cursor);
            }
        }
        finally
        {
            _hasEnded = true;
            foreach (var dropped in asked)
                dropped.Abandon();
        }
    }

    /// <returns>What one range has from this key on. It has a cursor only if it ends before the range does.</returns>
    private async Task<ScanResult> CountAsync(RangeDescriptor range, byte[] start)
    {
        var part = new Tally(whole);
        while (true)
        {
            var scan = whole with { Start = start, Generation = range.Generation, Patience = pageTime?.Left };
            var page = await ranges.ScanAsync(range, scan, present: Timestamp.Zero);
            if (page.Failure is not null)
                return page;
            if (!part.TryAdd(page))
                return part.ToPage(start);
            if (page.ResumeKey is null || part.IsFull || IsLate || _hasEnded)
                return part.ToPage(page.ResumeKey);
            cancellationToken.ThrowIfCancellationRequested();
            start = page.ResumeKey;
        }
    }

    /// <summary>The sum of answers that follow each other.</summary>
    private sealed class Tally(RangeScan asked)
    {
        private readonly Digest? _digest = Digest.Of(asked.Values);
        private ScanResult _sum = new() { ReadTimestamp = asked.AsOf };

        public int Keys => _sum.Counted + _sum.Figures.Keys;

        public bool IsFull => Keys >= MaxKeys || _digest is { IsFull: true };

        /// <summary>Adds all, or nothing if the groups have no room. The first answer always fits.</summary>
        public bool TryAdd(ScanResult page)
        {
            if (_digest?.TryMerge(page.Digest ?? []) == false)
                return false;
            _sum = _sum with
            {
                Counted = _sum.Counted + page.Counted,
                Figures = _sum.Figures.Plus(page.Figures),
                ServedBy = page.ServedBy,
                Staleness = page.Staleness > _sum.Staleness ? page.Staleness : _sum.Staleness ?? page.Staleness,
            };
            return true;
        }

        public ScanResult ToPage(byte[]? cursor) => _sum with { ResumeKey = cursor, Digest = _digest?.ToRows() };
    }
}
