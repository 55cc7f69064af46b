using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Judges runs by some of their versions, which are spread evenly over their bytes. Counts could not tell how much a
/// small tombstone in another layer frees. Garbage is weighed as it is stored, after compression. All members block.
/// </summary>
internal static class VersionSamples
{
    private const int Count = 96;

    private const int LeastOfFile = 12;

    /// <summary>Rewriting pays when it frees more than this part.</summary>
    public const int WorthwhilePart = 3;

    /// <summary>Returns a threshold that frees much of all runs; null if none up to a limit does.</summary>
    public static Timestamp? FindGarbageThreshold(StoreView view, Timestamp limit) =>
        GarbageTimes(view, [.. view.Layers.Runs.SelectMany(run => run.Files)], Count, limit)
            .OrderBy(at => at.Value)
            .Cast<Timestamp?>()
            .ElementAtOrDefault(Count / WorthwhilePart);

    /// <summary>Returns about which share of a file is garbage at the view's threshold.</summary>
    public static double FindGarbageShare(StoreView view, RunFile file)
    {
        var count = Math.Max(LeastOfFile, Count / view.Layers.Runs.Sum(run => run.Files.Length));
        var share = ShareOf(count);

        // Few samples err alike in all files whose versions repeat a pattern, and a rewrite costs more than many.
        return share > 1.0 / WorthwhilePart && count < Count ? ShareOf(Count) : share;

        double ShareOf(int samples) => (double)GarbageTimes(view, [file], samples, view.Threshold).Count() / samples;
    }

    /// <summary>Returns the first key of the upper half; null if there are fewer than two keys.</summary>
    public static byte[]? FindMiddle(StoreView view)
    {
        var middle = Take(view.Layers)
            .Select(row => row.Key)
            .Order(KeyComparer.Instance)
            .ElementAtOrDefault(Count / 2)
            .ToArray();
        using var cursor = view.NewWalk(ReadMode.ThroughCache);
        if (cursor.KeyBefore(middle) is not null)
            return middle;
        cursor.Seek([], Timestamp.Max);
        if (cursor.IsValid)
            cursor.NextKey();
        return cursor.IsValid ? cursor.Key.ToArray() : null;
    }

    private static IEnumerable<MvccRow> Take(Layers layers)
    {
        var (total, before, taken) = (layers.Runs.Sum(run => run.Summary.Payload), 0L, 0);
        foreach (var run in layers.Runs)
        {
            using var cursor = new RunCursor(layers.Directory, run, ReadMode.PastCache);
            for (; taken < Count && PositionOf(taken, Count, total) < before + run.Summary.Payload; taken++)
            {
                cursor.SeekByte(PositionOf(taken, Count, total) - before);
                yield return new(cursor.Key.ToArray(), cursor.Head);
            }

            before += run.Summary.Payload;
        }
    }

    /// <summary>The thresholds from which the samples of some files are garbage, for those up to a limit.</summary>
    private static IEnumerable<Timestamp> GarbageTimes(StoreView view, RunFile[] files, int count, Timestamp limit)
    {
        using var cursor = new RunCursor(view.Layers.Directory, new(files), ReadMode.PastCache);
        var (total, before, taken) = (files.Sum(file => file.Bytes), 0L, 0);
        for (var file = 0; file < files.Length; before += files[file++].Bytes)
        {
            for (; taken < count && PositionOf(taken, count, total) < before + files[file].Bytes; taken++)
            {
                var at = FindGarbageTime(view, cursor, file, PositionOf(taken, count, total) - before, limit);
                if (!at.IsZero && at <= limit)
                    yield return at;
            }
        }
    }

    /// <returns>Zero if the version at a byte of a file is needed, or damage hides the answer.</returns>
    private static Timestamp FindGarbageTime(StoreView view, RunCursor cursor, int file, long offset, Timestamp limit)
    {
        try
        {
            cursor.SeekStoredByte(file, offset);
            var key = cursor.Key;
            var version = cursor.Head;
            var newest = view.Find(key, limit, withValue: false).Timestamp;
            if (newest > version.Timestamp)
                return newest;
            if (!version.IsTombstone)
                return version.ExpiresAt.IsZero
                    ? Timestamp.Zero
                    : Timestamp.Later(version.ExpiresAt, version.Timestamp);
            var hidden = view.Find(key, version.Timestamp.Previous, withValue: false);
            return hidden.Timestamp.IsZero ? version.Timestamp : Timestamp.Zero;
        }
        catch (WalCorruptionException)
        {
            return Timestamp.Zero;
        }
    }

    /// <summary>Equal steps could meet the same version of every key.</summary>
    private static long PositionOf(int sample, int count, long total) =>
        (long)((sample + (sample * Math.Sqrt(2) % 1)) * total / count);
}
