using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Judges runs by some of their versions, which are spread evenly over their bytes. Counts could not tell how much a
/// small tombstone in another layer frees. All members block.
/// </summary>
internal static class VersionSamples
{
    private const int Count = 96;

    /// <summary>A merge of all runs pays when it frees this part of them.</summary>
    private const int WorthwhilePart = 3;

    /// <summary>
    /// Returns a threshold at which a merge of all runs pays; null if none up to <paramref name="limit"/> does.
    /// </summary>
    public static Timestamp? FindGarbageThreshold(StoreView view, Timestamp limit) =>
        GarbageTimes(view, limit).OrderBy(at => at.Value).Cast<Timestamp?>().ElementAtOrDefault(Count / WorthwhilePart);

    /// <summary>Returns the share of the runs that a merge of all would keep; null if that does not pay.</summary>
    public static double? FindLiveShare(StoreView view, Timestamp threshold) =>
        GarbageTimes(view, threshold).Count() is > Count / WorthwhilePart and var garbage
            ? 1 - ((double)garbage / Count)
            : null;

    private static IEnumerable<Timestamp> GarbageTimes(StoreView view, Timestamp limit) =>
        Take(view.Layers)
            .Select(row =>
            {
                var (version, newest) = (row.Version, view.Find(row.Key.Span, limit, withValue: false).Timestamp);
                return newest > version.Timestamp ? newest
                    : version.IsTombstone ? version.Timestamp
                    : version.ExpiresAt.IsZero ? Timestamp.Zero
                    : Timestamp.Later(version.ExpiresAt, version.Timestamp);
            })
            .Where(at => !at.IsZero && at <= limit);

    /// <summary>Returns the first key of the upper half; null if there are fewer than two keys.</summary>
    public static byte[]? FindMiddle(StoreView view)
    {
        var middle = Take(view.Layers)
            .Select(row => row.Key)
            .Order(KeyComparer.Instance)
            .ElementAtOrDefault(Count / 2)
            .ToArray();
        var cursor = view.NewCursor(ReadMode.ThroughCache);
        if (cursor.KeyBefore(middle) is not null)
            return middle;
        cursor.Seek([], Timestamp.Max);
        cursor.SkipTo(cursor.Key.Span, Timestamp.Zero);
        return cursor.IsValid ? cursor.Key.ToArray() : null;
    }

    private static IEnumerable<MvccRow> Take(Layers layers)
    {
        var (total, before, taken) = (layers.Runs.Sum(run => run.Summary.Payload), 0L, 0);
        foreach (var run in layers.Runs)
        {
            var cursor = new RunCursor(layers.Directory, run, ReadMode.PastCache);
            for (; taken < Count && PositionOf(taken) < before + run.Summary.Payload; taken++)
            {
                cursor.SeekByte(PositionOf(taken) - before);
                yield return new(cursor.Key.ToArray(), cursor.Head);
            }

            before += run.Summary.Payload;
        }

        // Equal steps could meet the same version of every key.
        long PositionOf(int sample) => (long)((sample + (sample * Math.Sqrt(2) % 1)) * total / Count);
    }
}
