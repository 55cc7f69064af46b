using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>The part of a read set in one range.</summary>
internal sealed class RangeReads
{
    public List<ReadOnlyMemory<byte>> Keys { get; } = [];

    public List<RoutingInterval> Intervals { get; } = [];

    /// <summary>Divides the reads of a keyspace by range. Intervals are divided at the ranges' borders.</summary>
    /// <param name="routes">The present ranges of the keyspace.</param>
    /// <param name="least">Only reads with this purpose or a later one. Intervals are read for their values.</param>
    public static Dictionary<RangeId, RangeReads> Split(
        ReadSet.KeyspaceReads reads,
        IKeyspaceRoutes routes,
        ReadPurpose least
    )
    {
        var parts = new Dictionary<RangeId, RangeReads>();
        foreach (var (key, purpose) in reads.Keys)
        {
            if (purpose >= least)
                Of(routes.Find(key.Span).Id).Keys.Add(key);
        }

        foreach (var interval in least <= ReadPurpose.Value ? reads.Intervals : [])
        {
            foreach (var range in routes.Ranges)
            {
                if (Cut(interval, range) is { } part)
                    Of(range.Id).Intervals.Add(part);
            }
        }

        return parts;

        RangeReads Of(RangeId range)
        {
            if (!parts.TryGetValue(range, out var part))
                parts.Add(range, part = new RangeReads());
            return part;
        }
    }

    /// <summary>Returns the part of an interval in a range; null if there is none.</summary>
    private static RoutingInterval? Cut(RoutingInterval interval, RangeDescriptor range)
    {
        var (start, end) = range.Cut(interval.Start, interval.End);
        return end is null || start.AsSpan().SequenceCompareTo(end) < 0 ? new RoutingInterval(start, end) : null;
    }
}
