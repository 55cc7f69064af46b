using GrainDb.Interfaces.Keys;

namespace GrainDb.Server;

/// <summary>Some keys of a keyspace: all of them, those with a prefix, or an interval.</summary>
public sealed class LocalKeyRange
{
    private LocalKeyRange(ScanQuery query, bool isAll) => (Query, IsAll) = (query, isAll);

    /// <summary>All keys of the keyspace.</summary>
    public static LocalKeyRange All { get; } = new(KeyText.FirstPage(""), isAll: true);

    /// <summary>Whether a scan begins with the last key.</summary>
    public bool IsDescending => Query.Reverse;

    /// <summary>The query of the first page.</summary>
    internal ScanQuery Query { get; }

    /// <summary>
    /// Whether the program named all keys. An empty prefix does not count, since it can be a mistake.
    /// </summary>
    internal bool IsAll { get; }

    /// <summary>A scan takes an empty end for none, and a deletion refuses it.</summary>
    internal bool HasEmptyEnd { get; private init; }

    /// <summary>Whether a page that continues a cursor reads the present.</summary>
    internal bool LeavesSnapshot { get; private init; }

    /// <summary>The keys that begin with a prefix.</summary>
    /// <exception cref="ArgumentException">It is longer than a key.</exception>
    public static LocalKeyRange Prefix(string prefix) => new(KeyText.FirstPage(prefix), isAll: false);

    /// <summary>The keys from a first one, inclusive, to an end, exclusive, in the order of their UTF-8.</summary>
    /// <param name="start">The first key.</param>
    /// <param name="end">The first key after the interval; null for no end.</param>
    /// <exception cref="ArgumentException">A bound is longer than a key, or the end is not above the start.</exception>
    public static LocalKeyRange Between(string start, string? end)
    {
        var query = KeyText.FirstPage(start) with { End = null };
        if (string.IsNullOrEmpty(end))
            return new(query, isAll: false) { HasEmptyEnd = end is not null };
        var last = KeyText.FirstPage(end).Start;
        return query.Start.Span.SequenceCompareTo(last.Span) < 0
            ? new(query with { End = last }, isAll: false)
            : throw new ArgumentException("start must be below end", nameof(end));
    }

    /// <summary>The same keys in the opposite order.</summary>
    public LocalKeyRange Reversed() =>
        new(Query with { Reverse = !Query.Reverse }, IsAll)
        {
            HasEmptyEnd = HasEmptyEnd,
            LeavesSnapshot = LeavesSnapshot,
        };

    /// <summary>
    /// The same keys, for pages that people turn: <c>ScanPageAsync</c> continues from a cursor's position in the
    /// present. So a page shows no deleted key, and the cursor outlasts the retention. Other methods ignore this.
    /// </summary>
    public LocalKeyRange WithoutSnapshot() => new(Query, IsAll) { HasEmptyEnd = HasEmptyEnd, LeavesSnapshot = true };
}
