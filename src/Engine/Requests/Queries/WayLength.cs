using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Counts the keys in some intervals, but only as far as it is asked to. A later question goes on where the last one
/// has stopped, so all questions together cost as much as the greatest.
/// </summary>
/// <param name="intervals">The entries of a plan, or the keys of a prefix.</param>
/// <param name="scan">Scans the keyspace that has them, within a time limit.</param>
internal sealed class WayLength(
    IEnumerable<EntryInterval> intervals,
    Func<ScanQuery, TimeSpan, ValueTask<ScanResult>> scan
)
{
    private readonly Queue<EntryInterval> _left = new(intervals);
    private bool _hasFailed;

    /// <summary>The keys that it has counted so far.</summary>
    public int Count { get; private set; }

    /// <summary>Whether there are at most so many keys. What cannot be counted in time is too long, for good.</summary>
    public async Task<bool> IsWithinAsync(int bound, TimeBudget time)
    {
        while (_left.Count > 0 && Count <= bound && !_hasFailed)
        {
            if (time.IsOver)
            {
                _hasFailed = true;
                break;
            }

            var intervalsAtOnce = Math.Min(_left.Count, IndexPlan.MaxMergedSources);
            var share = Math.Clamp((bound + 1 - Count) / intervalsAtOnce, 1, EntryScan.MaxEntriesAtOnce);
            var some = Enumerable.Range(0, intervalsAtOnce).Select(_ => _left.Dequeue()).ToList();
            var pages = await Task.WhenAll(some.Select(each => ScanAsync(each, share, time.Left)));
            foreach (var (interval, page) in some.Zip(pages))
            {
                _hasFailed |= page.Failure is not null;
                Count += page.Items.Count;
                if (page.ResumeKey is { } resume)
                    _left.Enqueue(interval with { Start = resume });
            }
        }

        return Count <= bound && !_hasFailed;
    }

    private async Task<ScanResult> ScanAsync(EntryInterval keys, int limit, TimeSpan timeout) =>
        await scan(
            new(keys.Start, keys.End, Timestamp.Zero, limit, Reverse: false, KeysOnly: true, ResumeKey: null),
            timeout
        );
}
