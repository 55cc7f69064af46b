using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Transactions;
using GrainDb.Shared;
using GrainDb.Shared.Writes;

namespace GrainDb.Client.Core.Bulk;

/// <summary>
/// Stores batches as frames of writes. It cuts a batch at the bounds of the ranges, because a frame that lies in one
/// range commits without intents. So a batch is not atomic. Thread-safe.
/// </summary>
internal sealed class FrameBatches(
    IBackend backend,
    string keyspace,
    Session? session,
    CancellationToken cancellationToken
) : IBatchStore
{
    public const int RowsOfFrame = WriteFrame.MaxRows;

    /// <summary>The most frames of a batch that are under way at a time.</summary>
    private const int MostUnderWay = 3;

    /// <summary>A batch is at most so many times as large as a frame. This bounds the memory of a bulk write.</summary>
    private const int MostFrames = 16;

    private volatile RangeBounds? _bounds;
    private volatile bool _mayHaveStored;

    /// <summary>How many ranges the newest batch has met.</summary>
    private volatile int _ranges = 1;

    /// <summary>Learns of rows whose keys exist, and returns those to leave out. The others are sent again.</summary>
    public delegate Task<IReadOnlySet<int>> ExistingRows(RowBatch batch, int[] places);

    /// <summary>Null if rows replace their keys. Otherwise no row is stored while its key exists.</summary>
    public ExistingRows? IfExisting { get; init; }

    public bool IsInTurn => false;

    public bool MayHaveStored => _mayHaveStored;

    /// <summary>
    /// Random keys meet every range. Their batches grow so that each range gets half a frame, because the cost of a
    /// request is hardly felt from there on.
    /// </summary>
    public void Limit(RowBatch batch)
    {
        var frames = Math.Clamp(_ranges / 2, 1, MostFrames);
        batch.RowLimit = frames * RowsOfFrame;
        batch.ByteLimit = frames * WriteFrame.FullBytes;
    }

    public async Task StoreAsync(RowBatch batch, bool isLast)
    {
        RunningDelegate.Current?.RefuseWrite(backend);
        var parts = (await FindBoundsAsync(batch, isLast)).Divide(batch);
        _ranges = parts.Count;
        var frames = parts.SelectMany(part => FramePlan.Cut(batch, part)).ToList();

        // Whoever sees the last row of all can rely on all others.
        var last = isLast || frames.Count == 1 ? frames.Find(places => places.Contains(batch.Count - 1)) : null;
        if (last is not null)
            frames.Remove(last);
        if (frames.Count > 0)
        {
            // Without the token, so that it ends only when its frames have. They still read the batch.
            var options = new ParallelOptions { MaxDegreeOfParallelism = MostUnderWay };
            await Parallel.ForEachAsync(frames, options, async (places, _) => await SendAsync(batch, places));
        }

        if (last is not null)
            await SendAsync(batch, last);
    }

    /// <summary>
    /// A load splits ranges all the time, so each batch asks anew. A call with only a few rows gains nothing by that,
    /// and stays one request.
    /// </summary>
    private async Task<RangeBounds> FindBoundsAsync(RowBatch batch, bool isLast)
    {
        if (batch.Count == 1 || (isLast && _bounds is null && batch.Count <= RowBatch.RowsOfTransaction))
            return RangeBounds.OneRange;
        var read = await backend.Transactions.TryReadBoundsAsync(keyspace, cancellationToken);
        return _bounds = read ?? _bounds ?? RangeBounds.OneRange;
    }

    private async Task SendAsync(RowBatch batch, int[] places)
    {
        if (await SendUntilStoredAsync(batch, places, TrySendFrameAsync) is not { } left)
            return;

        // In the order of the source, so that the last row still comes last.
        foreach (var chunk in left.Order().Chunk(RowBatch.RowsOfTransaction))
            await SendUntilStoredAsync(batch, chunk, SendTransactionAsync);
    }

    /// <param name="batch">Has the rows.</param>
    /// <param name="places">Which of them.</param>
    /// <param name="send">Returns the indexes of the rows whose keys exist; null if it cannot send the rows.</param>
    /// <returns>The rows that are left because they cannot be sent in this way; null if none is left.</returns>
    private async Task<int[]?> SendUntilStoredAsync(RowBatch batch, int[] places, Func<FramePlan, Task<int[]?>> send)
    {
        while (places.Length > 0)
        {
            int[]? existing;
            try
            {
                existing = await send(new(keyspace, batch, places, RequiresAbsence: IfExisting is not null, session));
            }
            catch (GrainDbException failure) when (failure.Outcome != Outcome.NotApplied)
            {
                _mayHaveStored = true;
                throw;
            }

            if (existing is null)
                return places;
            if (existing is [])
            {
                _mayHaveStored = true;
                break;
            }

            var leftOut = await IfExisting!(batch, [.. existing.Select(index => places[index]).Order()]);
            places = Array.FindAll(places, place => !leftOut.Contains(place));
        }

        return null;
    }

    private async Task<int[]?> TrySendFrameAsync(FramePlan frame)
    {
        try
        {
            return await backend.Transactions.TryWriteFrameAsync(frame, cancellationToken);
        }
        catch (GrainDbException refusal)
            when (refusal.Outcome == Outcome.NotApplied && ErrorText.IsAboutKey(refusal.Code))
        {
            // The refusal of an ordinary transaction names the key. And JSON passes a gateway that damages frames.
            return null;
        }
    }

    private async Task<int[]?> SendTransactionAsync(FramePlan rows)
    {
        var puts = Array.ConvertAll(rows.Places, place => new KeyChange(
            new(keyspace, rows.Batch.KeyAt(place)),
            rows.Batch.ValueAt(place),
            rows.Batch.TtlAt(place)
        ));
        var checks = Array.ConvertAll(rows.RequiresAbsence ? puts : [], put =>
            (put.Key, new KeyCondition(Exists: false))
        );
        var plan = new TransactionPlan(checks, Reads: [], puts) { Session = session };
        return [.. (await backend.Transactions.TransactAsync(plan, cancellationToken)).FailedChecks];
    }
}
