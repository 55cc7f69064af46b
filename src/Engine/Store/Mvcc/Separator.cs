namespace GrainDb.Engine.Mvcc;

/// <summary>
/// A place in the order of versions, which are ordered by key and then newest first. In a <see cref="BranchBlock"/>
/// everything to the left is before it, and everything to the right is at or after it.
/// </summary>
/// <param name="Key">The shortest part of a key that separates left from right. Never changes.</param>
/// <param name="Timestamp">
/// <see cref="ulong.MaxValue"/>, which is before every version of the key, unless the place is within a version chain.
/// </param>
internal sealed record Separator(byte[] Key, ulong Timestamp)
{
    /// <summary>Negative if this place is before the given one.</summary>
    public int CompareTo(ReadOnlySpan<byte> key, ulong timestamp)
    {
        var order = Key.AsSpan().SequenceCompareTo(key);
        return order != 0 ? order : timestamp.CompareTo(Timestamp);
    }

    /// <summary>Returns the shortest separator between two neighbouring versions.</summary>
    public static Separator Between(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right, ulong rightTimestamp)
    {
        var common = left.CommonPrefixLength(right);
        return common == right.Length
            ? new Separator(right.ToArray(), rightTimestamp)
            : new Separator(right[..(common + 1)].ToArray(), ulong.MaxValue);
    }

    /// <summary>
    /// Returns how many leading bytes all keys between two separators share. Zero if one side has no separator.
    /// </summary>
    public static int SharedBytes(Separator? low, Separator? high) =>
        low is null || high is null ? 0 : low.Key.AsSpan().CommonPrefixLength(high.Key);
}
