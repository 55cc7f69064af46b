using GrainDb.Interfaces.Keys;

namespace GrainDb.Server;

/// <summary>One page of a scan.</summary>
/// <typeparam name="T">Type of the values.</typeparam>
public sealed class LocalPage<T>
{
    internal LocalPage(IReadOnlyList<LocalEntry<T>> items, string? cursor, Timestamp readTimestamp) =>
        (Items, Cursor, ReadTimestamp) = (items, cursor, readTimestamp);

    /// <summary>
    /// Its entries. They can be fewer than the limit before the last page too: if they are large, or if the keyspace is
    /// partitioned by hash.
    /// </summary>
    public IReadOnlyList<LocalEntry<T>> Items { get; }

    /// <summary>Gives the next page of the same range, also in another process; null on the last page.</summary>
    public string? Cursor { get; }

    /// <summary>The snapshot that all pages show.</summary>
    public Timestamp ReadTimestamp { get; }

    /// <summary>Of a query: the index that it used; null if it scanned.</summary>
    public string? Index { get; internal init; }

    /// <summary>Of a query: the values or entries of the index that it passed for this page.</summary>
    public long Examined { get; internal init; }
}
