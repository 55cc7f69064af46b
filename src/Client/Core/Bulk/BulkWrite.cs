using GrainDb.Client.Core.Unique;

namespace GrainDb.Client.Core.Bulk;

/// <summary>
/// Stores rows in batches, several of which are under way at a time. Two batches that share a key never are, so the
/// last row of a key wins. Its calls must not overlap.
/// </summary>
/// <param name="store">Writes one batch in a transaction.</param>
/// <param name="isInTurn">Whether each batch must wait for the one before, because they depend on each other.</param>
internal sealed class BulkWrite<TKey, TRow>(Func<IReadOnlyDictionary<TKey, TRow>, Task> store, bool isInTurn)
    where TKey : notnull
{
    /// <summary>So many keep the caller, the leader and the followers busy at the same time.</summary>
    public const int MostUnderWay = 3;

    private readonly Queue<(RowBatch<TKey, TRow> Batch, Task Storing)> _underWay = new();

    /// <summary>The batches, from the first, that are certainly stored. Later ones may be stored too.</summary>
    public long StoredBatches { get; private set; }

    /// <summary>The rows of those batches.</summary>
    public long Stored { get; private set; }

    /// <summary>The work of <c>PutManyAsync</c>: stores all rows, and returns their number.</summary>
    /// <param name="rows">Each with the bytes of its key and value.</param>
    /// <param name="rules">
    /// How many unique rules add their checks to a batch, which must be smaller then. A batch may also take a value
    /// that the one before gives up.
    /// </param>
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
        var write = new BulkWrite<TKey, TRow>(store, isInTurn: rules > 0);
        var limit = rules == 0 ? RowBatch<TKey, TRow>.MaxRows : UniquePlan.KeysPerRequest(rules);
        var batch = new RowBatch<TKey, TRow> { RowLimit = limit };
        try
        {
            await foreach (var (key, row, bytes) in rows.WithCancellation(cancellationToken))
            {
                if (batch.IsFullFor(bytes))
                {
                    await write.SendAsync(batch);
                    batch = new() { RowLimit = limit };
                }

                batch.Add(key, row, bytes);
            }

            await write.SendLastAsync(batch);
            return write.Stored;
        }
        catch (Exception exception)
        {
            await write.SettleAsync();
            var partial = asPartial(exception, write.Stored);
            (partial ?? exception).Data["Stored"] = write.Stored; // the name that PutManyAsync documents
            if (partial is null)
                throw;
            throw partial;
        }
    }

    /// <summary>
    /// Begins to store a batch, which must not change any more. It throws if an earlier one has failed.
    /// </summary>
    public async Task SendAsync(RowBatch<TKey, TRow> batch)
    {
        // A refusal of the first batch, such as for a missing keyspace, thus still means that nothing is stored.
        if (isInTurn || StoredBatches == 0 || batch.IsOversized)
        {
            await SendLastAsync(batch);
            return;
        }

        while (_underWay.Count >= MostUnderWay || _underWay.Any(earlier => MustEndBefore(earlier, batch)))
            await EndOldestAsync();
        _underWay.Enqueue((batch, StoreAsync(batch)));
    }

    /// <summary>Stores a batch after all earlier ones. So whoever sees the last row can rely on all others.</summary>
    public async Task SendLastAsync(RowBatch<TKey, TRow> batch)
    {
        while (_underWay.Count > 0)
            await EndOldestAsync();
        if (batch.Count == 0)
            return;
        _underWay.Enqueue((batch, StoreAsync(batch)));
        await EndOldestAsync();
    }

    /// <summary>
    /// Call it after any failure. It waits for the answers to the batches under way, so that <see cref="Stored"/> is as
    /// large as it can be. A batch that was cancelled or has an unknown outcome can still take effect afterwards.
    /// </summary>
    public async Task SettleAsync()
    {
        await Task.WhenAll(_underWay.Select(each => each.Storing)).ConfigureAwait(SuppressThrowing);
        while (_underWay.TryPeek(out var oldest) && oldest.Storing.IsCompletedSuccessfully)
            await EndOldestAsync();
    }

    private static ConfigureAwaitOptions SuppressThrowing =>
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    private static bool MustEndBefore((RowBatch<TKey, TRow> Batch, Task Storing) earlier, RowBatch<TKey, TRow> next) =>
        earlier.Storing is { IsFaulted: true } or { IsCanceled: true }
        || next.Rows.Keys.Any(earlier.Batch.Rows.ContainsKey);

    /// <summary>A delegate that throws at once must fail its own batch, and not skip the earlier ones.</summary>
    private async Task StoreAsync(RowBatch<TKey, TRow> batch) => await store(batch.Rows);

    /// <summary>A batch that has failed stays the oldest, so no later one is ever counted.</summary>
    private async Task EndOldestAsync()
    {
        await _underWay.Peek().Storing;
        Stored += _underWay.Dequeue().Batch.Count;
        StoredBatches++;
    }
}
