using System.Text;
using GrainDb.Client.Core.Bulk;

namespace GrainDb.Client;

/// <summary>The keys of a scan: all of them, those with a prefix, or an interval.</summary>
public sealed class KeyRange
{
    private readonly string _query;

    /// <summary>Empty if there is no end.</summary>
    private readonly Key _end;

    private KeyRange(string query, Key start, Key end) => (_query, Start, _end) = (query, start, end);

    /// <summary>All keys of the keyspace.</summary>
    public static KeyRange All { get; } = new("", start: default, end: default);

    /// <summary>Whether the scan begins with the last key.</summary>
    public bool IsDescending { get; private init; }

    /// <summary>The keys that begin with a prefix.</summary>
    /// <param name="prefix">The prefix; the empty one for all keys.</param>
    public static KeyRange Prefix(Key prefix) =>
        new($"&prefix64={prefix.ToBase64()}", prefix, EndOf(prefix.Bytes.Span));

    /// <summary>The keys from a first one, inclusive, to an end, exclusive.</summary>
    /// <param name="start">The first key.</param>
    /// <param name="end">The first key after the interval; null for no end.</param>
    public static KeyRange Between(Key start, Key? end)
    {
        var query = new StringBuilder().Append("&start64=").Append(start.ToBase64());
        if (end is { } last)
            query.Append("&end64=").Append(last.ToBase64());
        return new(query.ToString(), start, end.GetValueOrDefault());
    }

    /// <summary>The same keys in the opposite order.</summary>
    public KeyRange Reversed() =>
        new(_query, Start, _end) { IsDescending = !IsDescending, LeavesSnapshot = LeavesSnapshot };

    /// <summary>
    /// The same keys, for pages that people turn: <c>ScanPageAsync</c> continues from a cursor's position in the
    /// present. So a page shows no deleted key, and the cursor outlasts the retention. Other methods ignore this.
    /// </summary>
    public KeyRange WithoutSnapshot() =>
        new(_query, Start, _end) { IsDescending = IsDescending, LeavesSnapshot = true };

    /// <summary>Whether a key is one of these. A fake of <see cref="IKeyspace{T}"/> can filter with it.</summary>
    /// <param name="key">The key.</param>
    public bool Contains(Key key) => !IsBelow(key, Start) && (_end.Bytes.IsEmpty || IsBelow(key, _end));

    /// <summary>
    /// Whether the program named all keys. An empty prefix does not count, since it can be a mistake.
    /// </summary>
    internal bool IsAll => _query.Length == 0;

    /// <summary>Whether a page that continues a cursor reads the present.</summary>
    internal bool LeavesSnapshot { get; private init; }

    /// <summary>The least key that it can have.</summary>
    internal Key Start { get; }

    /// <summary>The bound at which a scan in its order begins; empty if that side is open.</summary>
    internal Key FirstBound => IsDescending ? _end : Start;

    /// <summary>The parameters of the bounds, without the order.</summary>
    internal string Bounds => _query.TrimStart('&');

    internal Interval Interval => new(Start.Bytes, _end.Bytes);

    internal static KeyRange Of(Interval keys) =>
        Between(new Key(keys.Start), keys.End.IsEmpty ? default(Key?) : new Key(keys.End));

    /// <summary>The query of the first page.</summary>
    internal string ToQuery(int pageSize) => $"?limit={pageSize}{_query}{(IsDescending ? "&reverse=true" : "")}";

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
