namespace GrainDb.Client;

/// <summary>The keys of a scan: all of them, those with a prefix, or an interval.</summary>
public sealed class KeyRange
{
    /// <summary>The first key after the interval; empty if there is none.</summary>
    private readonly Key _end;

    private KeyRange(Key start, Key end) => (Start, _end) = (start.Copy(), end.Copy());

    /// <summary>All keys of the keyspace.</summary>
    public static KeyRange All { get; } = new(start: default, end: default) { IsAll = true };

    /// <summary>Whether the scan begins with the last key.</summary>
    public bool IsDescending { get; private set; }

    /// <summary>The keys that begin with a prefix.</summary>
    /// <param name="prefix">The prefix; the empty one for all keys.</param>
    public static KeyRange Prefix(Key prefix) => new(prefix, EndOf(prefix.Bytes.Span)) { IsPrefix = true };

    /// <summary>The keys from a first one, inclusive, to an end, exclusive.</summary>
    /// <param name="start">The first key.</param>
    /// <param name="end">The first key after the interval; null for no end.</param>
    public static KeyRange Between(Key start, Key? end) =>
        new(start, end.GetValueOrDefault()) { HasEnd = end is not null };

    /// <summary>The same keys in the opposite order.</summary>
    public KeyRange Reversed() => With(!IsDescending, LeavesSnapshot);

    /// <summary>
    /// The same keys, for pages that people turn: <c>ScanPageAsync</c> continues from a cursor's position in the
    /// present. So a page shows no deleted key, and the cursor outlasts the retention. Other methods ignore this.
    /// </summary>
    public KeyRange WithoutSnapshot() => With(IsDescending, leavesSnapshot: true);

    /// <summary>Whether a key is one of these. A fake of <see cref="IKeyspace{T}"/> can filter with it.</summary>
    /// <param name="key">The key.</param>
    public bool Contains(Key key) => !IsBelow(key, Start) && (_end.Bytes.IsEmpty || IsBelow(key, _end));

    /// <summary>
    /// Whether the program named all keys. An empty prefix does not count, since it can be a mistake.
    /// </summary>
    internal bool IsAll { get; private init; }

    /// <summary>Whether <see cref="Start"/> is a prefix.</summary>
    internal bool IsPrefix { get; private init; }

    /// <summary>Whether a page that continues a cursor reads the present.</summary>
    internal bool LeavesSnapshot { get; private set; }

    /// <summary>The least key that it can have.</summary>
    internal Key Start { get; }

    /// <summary>The bound at which a scan in its order begins; empty if that side is open.</summary>
    internal Key FirstBound => IsDescending ? _end : Start;

    /// <summary>The end that <see cref="Between"/> got. A scan takes an empty one for none.</summary>
    internal Key? End => HasEnd ? _end : default(Key?);

    private bool HasEnd { get; init; }

    private KeyRange With(bool isDescending, bool leavesSnapshot)
    {
        var copy = (KeyRange)MemberwiseClone();
        copy.IsDescending = isDescending;
        copy.LeavesSnapshot = leavesSnapshot;
        return copy;
    }

    private static bool IsBelow(Key key, Key bound) => key.Bytes.Span.SequenceCompareTo(bound.Bytes.Span) < 0;

    /// <summary>Returns the first key after all keys with a prefix; the empty key if there is none.</summary>
    private static Key EndOf(ReadOnlySpan<byte> prefix)
    {
        var end = prefix.TrimEnd(byte.MaxValue).ToArray();
        if (end.Length > 0)
            end[^1]++;
        return new(end);
    }
}
