using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Engine.Runs;

/// <summary>
/// What follows from a <see cref="KeyGap"/>. In the order of versions it begins behind the place (first key, before),
/// and ends with the place (last key, last version).
/// </summary>
internal static class Gaps
{
    public static bool MayHave(this KeyGap gap, ReadOnlySpan<byte> key) =>
        key.SequenceCompareTo(gap.FirstKey) >= 0
        && !gap.EndsBefore(key)
        && gap.OldestOf(key) <= gap.NewestOf(key)
        && (gap.Filter is [] || BloomFilter.MayContain(gap.Filter, BloomFilter.HashOf(key)));

    public static bool EndsBefore(this KeyGap gap, ReadOnlySpan<byte> key) => key.SequenceCompareTo(gap.LastKey) > 0;

    /// <summary>The gap has no newer version of a key.</summary>
    public static Timestamp NewestOf(this KeyGap gap, ReadOnlySpan<byte> key) =>
        gap.Before <= gap.Newest && key.SequenceEqual(gap.FirstKey) ? gap.Before.Previous : gap.Newest;

    /// <summary>The gap has no older version of a key.</summary>
    public static Timestamp OldestOf(this KeyGap gap, ReadOnlySpan<byte> key) =>
        key.SequenceEqual(gap.LastKey) ? gap.LastVersion : gap.Oldest;

    /// <summary>Whether the gap may have a key's version of this time.</summary>
    public static bool Spans(this KeyGap gap, ReadOnlySpan<byte> key, Timestamp at) =>
        at >= gap.OldestOf(key) && at <= gap.NewestOf(key);

    /// <summary>
    /// Whether a version goes if the gap is given up: the gap may have it, or a newer one of its key.
    /// </summary>
    public static bool Takes(this KeyGap gap, ReadOnlySpan<byte> key, Timestamp at) =>
        at <= gap.NewestOf(key) && gap.MayHave(key);

    /// <inheritdoc cref="Takes(KeyGap, ReadOnlySpan{byte}, Timestamp)"/>
    public static bool Take(this KeyGap[] gaps, ReadOnlySpan<byte> key, Timestamp at)
    {
        foreach (var gap in gaps)
        {
            if (gap.Takes(key, at))
                return true;
        }

        return false;
    }

    /// <summary>Whether giving the gap up takes every version that another one may have.</summary>
    public static bool Covers(this KeyGap gap, KeyGap other) =>
        BlockEntry.Compare(gap.FirstKey, gap.Before, other.FirstKey, other.Before) <= 0
        && BlockEntry.Compare(gap.LastKey, gap.LastVersion, other.LastKey, other.LastVersion) >= 0
        && gap.Oldest <= other.Oldest
        && gap.Newest >= other.Newest
        && (gap.Filter is [] || gap.Filter.AsSpan().SequenceEqual(other.Filter));

    /// <summary>Whether they share a place, whatever their times.</summary>
    public static bool Overlaps(this KeyGap gap, KeyGap other) =>
        BlockEntry.Compare(gap.FirstKey, gap.Before, other.LastKey, other.LastVersion) < 0
        && BlockEntry.Compare(other.FirstKey, other.Before, gap.LastKey, gap.LastVersion) < 0;
}
