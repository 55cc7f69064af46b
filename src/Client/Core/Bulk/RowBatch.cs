namespace GrainDb.Client.Core.Bulk;

/// <summary>The rows that go into one transaction of a bulk write. The last row of a key wins.</summary>
/// <typeparam name="TKey">Type of the keys.</typeparam>
/// <typeparam name="TRow">What is stored for a key.</typeparam>
internal sealed class RowBatch<TKey, TRow>
    where TKey : notnull
{
    public const int MaxRows = 1000;

    /// <summary>
    /// The server's default for <c>MaxValueBytes</c>. So a value that is too large travels alone, and its refusal is
    /// about no other row.
    /// </summary>
    private const int MaxBytes = 1024 * 1024;

    private readonly Dictionary<TKey, TRow> _rows = [];
    private long _bytes;

    public int RowLimit { get; init; } = MaxRows;

    /// <summary>How many rows were added, with those that a later one replaced.</summary>
    public int Count { get; private set; }

    public IReadOnlyDictionary<TKey, TRow> Rows => _rows;

    /// <summary>Whether it has a single row that the server will probably refuse.</summary>
    public bool IsOversized => _bytes > MaxBytes;

    /// <summary>Whether it must be stored before it takes a row whose key and value have so many bytes.</summary>
    public bool IsFullFor(int bytes) => Count == RowLimit || (Count > 0 && _bytes + bytes > MaxBytes);

    public void Add(TKey key, TRow row, int bytes)
    {
        Count++;
        _bytes += bytes;
        _rows[key] = row;
    }

    public void Clear()
    {
        (Count, _bytes) = (0, 0);
        _rows.Clear();
    }
}
