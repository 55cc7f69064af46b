namespace GrainDb.Providers;

/// <summary>One page of a query of states.</summary>
/// <typeparam name="T">Type of the states.</typeparam>
public sealed class StatePage<T>
{
    internal StatePage(IReadOnlyList<StoredState<T>> items, string? cursor, string readTimestamp) =>
        (Items, Cursor, ReadTimestamp) = (items, cursor, readTimestamp);

    /// <summary>Its grains.</summary>
    public IReadOnlyList<StoredState<T>> Items { get; }

    /// <summary>Gives the next page of the same query, also in another process; null on the last page.</summary>
    public string? Cursor { get; }

    /// <summary>The snapshot that all pages show.</summary>
    public string ReadTimestamp { get; }

    /// <summary>Of a query: the index that it used; null if it scanned.</summary>
    public string? Index { get; internal init; }

    /// <summary>Of a query: the values or entries of the index that it passed for this page.</summary>
    public long Examined { get; internal init; }
}
