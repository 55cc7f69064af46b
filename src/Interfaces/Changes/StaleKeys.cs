using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Changes;

/// <summary>An interval of routing keys in which deleted keys may still have entries in an index.</summary>
/// <param name="Since">They are entries of the values that those keys have had at this timestamp or later.</param>
/// <param name="Start">Inclusive.</param>
/// <param name="End">Exclusive.</param>
[GenerateSerializer, Immutable, Alias("graindb.stale-keys")]
public sealed record StaleKeys(
    [property: Id(0)] Timestamp Since,
    [property: Id(1)] byte[] Start,
    [property: Id(2)] byte[] End
)
{
    /// <summary>Returns the least that covers both, which is the first object if that covers the other.</summary>
    public static StaleKeys? Union(StaleKeys? one, StaleKeys? other)
    {
        if (one is null || other is null)
            return one ?? other;
        var both = new StaleKeys(
            other.Since < one.Since ? other.Since : one.Since,
            IsBelow(other.Start, one.Start) ? other.Start : one.Start,
            IsBelow(one.End, other.End) ? other.End : one.End
        );
        return both == one ? one : both;
    }

    /// <summary>Whether a routing key lies in the interval.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => !IsBelow(key, Start) && IsBelow(key, End);

    /// <summary>Returns the part that lies in another interval, which may have no end; null if none does.</summary>
    public StaleKeys? Within(byte[] start, byte[]? end)
    {
        var from = IsBelow(Start, start) ? start : Start;
        var to = end is not null && IsBelow(end, End) ? end : End;
        return IsBelow(from, to) ? new(Since, from, to) : null;
    }

    private static bool IsBelow(ReadOnlySpan<byte> key, ReadOnlySpan<byte> other) => key.SequenceCompareTo(other) < 0;
}
