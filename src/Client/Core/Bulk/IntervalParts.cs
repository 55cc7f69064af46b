namespace GrainDb.Client.Core.Bulk;

/// <summary>
/// Cuts the keys of a long deletion where ranges begin, so that each part has one leader. The bounds may be outdated: a
/// part then spans several ranges, which costs time but changes no result.
/// </summary>
internal static class IntervalParts
{
    /// <summary>A URL has both bounds of a part, and a range may begin at more bytes than a key has.</summary>
    private const int MaxCutBytes = 1024;

    /// <param name="whole">The keys.</param>
    /// <param name="rangeStarts">The first keys of the ranges, in their order.</param>
    public static List<Interval> Cut(Interval whole, IEnumerable<byte[]> rangeStarts)
    {
        var (parts, start) = (new List<Interval>(), whole.Start);
        foreach (var cut in rangeStarts.Where(key => key.Length <= MaxCutBytes))
        {
            if (IsBelow(start, cut) && (whole.End.IsEmpty || IsBelow(cut, whole.End)))
            {
                parts.Add(new(start, cut));
                start = cut;
            }
        }

        parts.Add(new(start, whole.End));
        return parts;
    }

    private static bool IsBelow(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> bound) =>
        key.Span.SequenceCompareTo(bound.Span) < 0;
}

/// <param name="Start">The first key.</param>
/// <param name="End">The first key behind it; empty if it has no end.</param>
internal readonly record struct Interval(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End);
