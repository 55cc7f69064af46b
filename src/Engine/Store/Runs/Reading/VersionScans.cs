using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>Finds the rows that are live at a snapshot among the versions of a walk.</summary>
internal static class VersionScans
{
    /// <param name="walk">It may be anywhere.</param>
    /// <param name="slice">What to read.</param>
    /// <param name="sink">Gets the rows; null to count them only.</param>
    /// <param name="threshold">The GC threshold.</param>
    /// <param name="garbage">The keys that it has stepped over although they are garbage at that threshold.</param>
    public static MvccScanResult Scan(
        VersionWalk walk,
        in ScanSlice slice,
        IRowSink? sink,
        Timestamp threshold,
        out int garbage
    )
    {
        garbage = 0;
        var (rows, bytes, examined, bound, at) = (0, 0L, 0, slice.End, slice.At);
        if (!slice.IsReverse)
            walk.Seek(slice.Start, Timestamp.Max);
        for (; ; examined++)
        {
            var earlier = slice.IsReverse ? KeyBefore(walk, bound, slice.Start) : null;
            if (slice.IsReverse ? earlier is null : !walk.IsBefore(bound))
                return new(null, rows, bytes, examined);
            if (rows >= slice.Limit || bytes >= slice.MaxBytes || examined >= MvccLimits.MaxExaminedPerSlice)
                return new(slice.IsReverse ? bound : walk.Key.ToArray(), rows, bytes, examined);
            if (earlier is not null)
                walk.Seek(bound = earlier, Timestamp.Max);

            if (walk.Timestamp <= at && !walk.IsLiveAt(at))
                slice.Finder?.PassDead();
            else
                slice.Finder?.PassOther(walk.Key);
            if (!walk.SkipTo(at))
                continue;
            if (walk.IsLiveAt(at))
            {
                if (sink is not null)
                {
                    var row = new MvccRow(walk.KeyMemory, slice.IsKeysOnly ? walk.Head : walk.Read());
                    if (!sink.TryTake(row, walk.Memory))
                        return new(slice.ResumeKeyAt(walk.Key), rows, bytes, examined);
                    bytes += row.Version.Value.Length;
                }

                rows++;
                bytes += walk.Key.Length;
            }
            else
            {
                garbage += walk.Timestamp <= threshold && !walk.IsLiveAt(threshold) ? 1 : 0;
                slice.Dead?.Add(new(walk.Key.ToArray(), walk.Head));
            }

            if (!slice.IsReverse)
                walk.NextKey();
        }
    }

    private static byte[]? KeyBefore(VersionWalk walk, byte[]? bound, byte[] start) =>
        walk.KeyBefore(bound) is { } key && key.AsSpan().SequenceCompareTo(start) >= 0 ? key : null;
}
