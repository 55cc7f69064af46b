namespace GrainDb.Client.Core.Bulk;

/// <summary>
/// Cuts the keys of long work where ranges begin, so that each part has one leader. The bounds may be outdated: a part
/// then spans several ranges, which costs time but changes no result.
/// </summary>
internal static class IntervalParts
{
    /// <summary>Each keeps the lane of one node busy, so more would let one caller occupy a whole cluster.</summary>
    public const int CountsAtOnce = 2;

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

    /// <summary>Adds the counts of all parts. The first failure ends the others, and is thrown.</summary>
    /// <param name="parts">All are read at one snapshot.</param>
    /// <param name="count">Gives the counts of a part's pages.</param>
    /// <param name="progress">Gets the keys so far and the share of the finished parts, one call at a time.</param>
    /// <param name="cancellationToken">Ends the count.</param>
    public static async Task<long> CountAsync(
        IReadOnlyList<Interval> parts,
        Func<Interval, CancellationToken, IAsyncEnumerable<long>> count,
        Action<long, double?>? progress,
        CancellationToken cancellationToken
    )
    {
        var (gate, keys, finished) = (new Lock(), 0L, 0);
        await Parallel.ForEachAsync(
            parts,
            new ParallelOptions { MaxDegreeOfParallelism = CountsAtOnce, CancellationToken = cancellationToken },
            async (part, token) =>
            {
                await foreach (var counted in count(part, token))
                    Add(counted, endedParts: 0);
                Add(0, endedParts: 1);
            }
        );
        return keys;

        void Add(long counted, int endedParts)
        {
            lock (gate)
            {
                (keys, finished) = (keys + counted, finished + endedParts);
                progress?.Invoke(keys, (double)finished / parts.Count);
            }
        }
    }

    private static bool IsBelow(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> bound) =>
        key.Span.SequenceCompareTo(bound.Span) < 0;
}

/// <param name="Start">The first key.</param>
/// <param name="End">The first key behind it; empty if it has no end.</param>
internal readonly record struct Interval(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End);
