namespace GrainDb.Client;

/// <summary>One page of a scan.</summary>
/// <typeparam name="T">Type of the values.</typeparam>
/// <param name="Items">
/// Its entries. They can be fewer than the limit before the last page too, or none: if they are large, if half of the
/// timeout has expired, or if the keyspace is partitioned by hash.
/// </param>
/// <param name="Cursor">
/// Gives the next page of the same range, also in another process; null on the last page.
/// </param>
/// <param name="ReadTimestamp">The snapshot that all pages show.</param>
public sealed record Page<T>(IReadOnlyList<Entry<T>> Items, string? Cursor, string ReadTimestamp)
{
    /// <summary>Of a query: the index that it used; null if it scanned.</summary>
    public string? Index { get; init; }

    /// <summary>Of a query: the values or entries of the index that it passed for this page.</summary>
    public long Examined { get; init; }
}
