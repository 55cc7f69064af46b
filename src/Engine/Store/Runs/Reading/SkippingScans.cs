using GrainDb.Engine.Mvcc;

namespace GrainDb.Engine.Runs;

/// <summary>Does a slice of a scan as several walks, one for each part between <see cref="EmptyIntervals"/>.</summary>
internal static class SkippingScans
{
    /// <param name="slice">The whole slice.</param>
    /// <param name="parts">What <see cref="EmptyIntervals.Subtract"/> has left of it.</param>
    /// <param name="finder">Follows the walks.</param>
    /// <param name="walk">Scans one part, and reports each key to the finder.</param>
    public static MvccScanResult Scan(
        ScanSlice slice,
        List<KeySpan> parts,
        DeadKeyFinder finder,
        Func<ScanSlice, MvccScanResult> walk
    )
    {
        var total = default(MvccScanResult);
        for (var done = 0; done < parts.Count && total.ResumeKey is null; done++)
        {
            var part = parts[slice.IsReverse ? parts.Count - 1 - done : done];
            var skipsBelow = part.StartsAfter(slice.Start);
            var skipsAbove = part.End is { } end && new KeySpan(slice.Start, slice.End).EndsAfter(end);
            finder.Begin(part);
            var result = walk(
                slice with
                {
                    Start = part.Start,
                    End = part.End,
                    Limit = slice.Limit - total.Rows,
                    MaxBytes = (int)(slice.MaxBytes - total.Bytes),
                }
            );
            finder.End(result.ResumeKey, isGap: skipsBelow && skipsAbove);
            total = new(
                result.ResumeKey,
                total.Rows + result.Rows,
                total.Bytes + result.Bytes,
                total.Examined + result.Examined
            );

            // A full slice ends before the skipped keys, because a transaction counts all before that end as read.
            if (total.ResumeKey is null && IsFull(slice, total) && (slice.IsReverse ? skipsBelow : skipsAbove))
                total = total with { ResumeKey = slice.IsReverse ? part.Start : part.End };
        }

        return total;
    }

    private static bool IsFull(ScanSlice slice, MvccScanResult total) =>
        total.Rows >= slice.Limit || total.Bytes >= slice.MaxBytes || total.Examined >= MvccLimits.MaxExaminedPerSlice;
}
