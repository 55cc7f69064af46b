using GrainDb.Client.Core.Unique;

namespace GrainDb.Client.Core.Transactions;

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

    private int RowLimit { get; init; } = MaxRows;

    /// <summary>How many rows were added, with those that a later one replaced.</summary>
    public int Count { get; private set; }

    public IReadOnlyDictionary<TKey, TRow> Rows => _rows;

    /// <summary>Whether it must be stored before it takes a row whose key and value have so many bytes.</summary>
    public bool IsFullFor(int bytes) => Count == RowLimit || (Count > 0 && _bytes + bytes > MaxBytes);

    public void Add(TKey key, TRow row, int bytes)
    {
        Count++;
        _bytes += bytes;
        _rows[key] = row;
    }

    /// <summary>The work of <c>PutManyAsync</c>: stores rows in batches, and returns their number.</summary>
    /// <param name="rows">Each with the bytes of its key and value.</param>
    /// <param name="rules">How many unique rules add their checks to a batch, which must be smaller then.</param>
    /// <param name="store">Writes one batch in a transaction.</param>
    /// <param name="asPartial">
    /// Returns the exception for a failure after so many rows were stored; null if it stays as it is.
    /// </param>
    /// <param name="cancellationToken">Ends the enumeration of the rows.</param>
    public static async Task<long> StoreAllAsync(
        IAsyncEnumerable<(TKey Key, TRow Row, int Bytes)> rows,
        int rules,
        Func<IReadOnlyDictionary<TKey, TRow>, Task> store,
        Func<Exception, long, Exception?> asPartial,
        CancellationToken cancellationToken
    )
    {
        var batch = new RowBatch<TKey, TRow> { RowLimit = rules == 0 ? MaxRows : UniquePlan.KeysPerRequest(rules) };
        long stored = 0;
        try
        {
            await foreach (var (key, row, bytes) in rows.WithCancellation(cancellationToken))
            {
                if (batch.IsFullFor(bytes))
                {
                    await store(batch.Rows);
                    stored += batch.Count;
                    batch.Clear();
                }

                batch.Add(key, row, bytes);
            }

            if (batch.Count > 0)
                await store(batch.Rows);
            return stored + batch.Count;
        }
        catch (Exception exception)
        {
            var partial = asPartial(exception, stored);
            (partial ?? exception).Data["Stored"] = stored; // the name that PutManyAsync documents
            if (partial is null)
                throw;
            throw partial;
        }
    }

    public void Clear()
    {
        (Count, _bytes) = (0, 0);
        _rows.Clear();
    }
}
