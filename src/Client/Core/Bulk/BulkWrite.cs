namespace GrainDb.Client.Core.Bulk;

/// <summary>
/// Stores rows in batches, several of which are under way at a time. Two batches that share a key never are, so the
/// last row of a key wins. Its calls must not overlap.
/// </summary>
internal sealed class BulkWrite(IBatchStore store)
{
    /// <summary>So many keep the caller, the leader and the followers busy at the same time.</summary>
    public const int MostUnderWay = 3;

    private readonly Queue<(RowBatch Batch, Task Storing)> _underWay = new();

    /// <summary>Stored batches, whose buffers the next ones use.</summary>
    private readonly Stack<RowBatch> _spare = new();

    /// <summary>The batches, from the first, that are certainly stored. Later ones may be stored too.</summary>
    public long StoredBatches { get; private set; }

    /// <summary>The rows of those batches.</summary>
    public long Stored { get; private set; }

    /// <summary>The work of <c>PutManyAsync</c>: stores all rows, and returns their number.</summary>
    /// <param name="rows">Each is copied before the next is asked for, so the source may use its buffers again.</param>
    /// <param name="write">Returns the bytes of a value.</param>
    /// <param name="ttl">Of each row.</param>
    /// <param name="cancellationToken">Ends the enumeration of the rows.</param>
    public async Task<long> StoreAllAsync<T>(
        IAsyncEnumerable<(Key Key, T Value)> rows,
        Func<Key, T, Blob> write,
        TimeSpan? ttl,
        CancellationToken cancellationToken
    )
    {
        var batch = NewBatch();
        try
        {
            await foreach (var (key, value) in rows.WithCancellation(cancellationToken))
            {
                var blob = write(key, value);
                if (batch.IsFullFor(key, blob))
                {
                    await SendAsync(batch);
                    batch = NewBatch();
                }

                batch.Add(key, blob, ttl);
            }

            await SendLastAsync(batch);
            return Stored;
        }
        catch (Exception exception)
        {
            await SettleAsync();
            var failure = exception as GrainDbException;
            failure?.Stored = Stored;
            var partial = failure?.ForWholeCall(hasBegun: Stored > 0 || store.MayHaveStored);
            (partial ?? exception).Data["Stored"] = Stored; // the name that PutManyAsync documents
            if (partial is null)
                throw;
            throw partial;
        }
    }

    public RowBatch NewBatch()
    {
        var batch = _spare.TryPop(out var spare) ? spare : new();
        batch.Clear();
        store.Limit(batch);
        return batch;
    }

    /// <summary>
    /// Begins to store a batch, which the caller must not use any more. It throws if an earlier one has failed.
    /// </summary>
    public async Task SendAsync(RowBatch batch)
    {
        // A refusal of the first batch, such as for a missing keyspace, thus still means that nothing is stored.
        if (store.IsInTurn || StoredBatches == 0 || batch.IsOversized)
        {
            await SendAloneAsync(batch, isLast: false);
            return;
        }

        _ = batch.Sorted; // before other threads read it
        while (_underWay.Count >= MostUnderWay || _underWay.Any(earlier => MustEndBefore(earlier, batch)))
            await EndOldestAsync();
        _underWay.Enqueue((batch, StoreAsync(batch, isLast: false)));
    }

    /// <summary>Stores a batch after all earlier ones. So whoever sees the last row can rely on all others.</summary>
    public Task SendLastAsync(RowBatch batch) => SendAloneAsync(batch, isLast: true);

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

    private static bool MustEndBefore((RowBatch Batch, Task Storing) earlier, RowBatch next) =>
        earlier.Storing is { IsFaulted: true } or { IsCanceled: true } || next.SharesKeyWith(earlier.Batch);

    private async Task SendAloneAsync(RowBatch batch, bool isLast)
    {
        while (_underWay.Count > 0)
            await EndOldestAsync();
        if (batch.Count == 0)
            return;
        _underWay.Enqueue((batch, StoreAsync(batch, isLast)));
        await EndOldestAsync();
    }

    /// <summary>A store that throws at once must fail its own batch, and not skip the earlier ones.</summary>
    private async Task StoreAsync(RowBatch batch, bool isLast) => await store.StoreAsync(batch, isLast);

    /// <summary>A batch that has failed stays the oldest, so no later one is ever counted.</summary>
    private async Task EndOldestAsync()
    {
        await _underWay.Peek().Storing;
        var batch = _underWay.Dequeue().Batch;
        Stored += batch.Count;
        StoredBatches++;
        _spare.Push(batch);
    }
}
