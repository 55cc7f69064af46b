using GrainDb.Providers.Batches;
using Orleans.Streams;

namespace GrainDb.Providers.Cache;

/// <summary>
/// The rows of one queue that some subscriber has yet to pass, in a <see cref="Lane"/> for each stream. It does no I/O,
/// and only the queue's agent calls it.
/// </summary>
/// <remarks>
/// What must hold: a row is reported as finished only when every cursor of its stream has passed it. The cache never
/// stops the queue. When it is full it drops values, and keeps their keys. So a subscriber that stands still costs
/// other subscribers nothing.
/// </remarks>
/// <param name="size">How many values it keeps.</param>
internal sealed class QueueCache(int size) : IQueueCache
{
    private const int RowsOfOnePull = 512;
    private const int RowsOfOneLoad = 1024;

    private readonly Dictionary<StreamId, Lane> _lanes = [];
    private readonly HashSet<Lane> _withRows = [];
    private readonly HashSet<Lane> _withNews = [];
    private readonly Queue<CachedRow> _withValues = [];

#if DEBUG
    /// <summary>A deliberate error, which tests must notice: a row that loses its value counts as delivered.</summary>
    public static bool FinishesDroppedRows { get; } = AppContext.TryGetSwitch("GrainDb.FinishesDroppedRows", out _);
#else
    public const bool FinishesDroppedRows = false;
#endif

    /// <summary>No cursor moves while another receiver holds the queue.</summary>
    public bool IsPaused { get; set; }

    /// <summary>The deliveries that Orleans has given up, and that are not listed yet.</summary>
    public IEnumerable<Delivery> Skipped => _withRows.SelectMany(lane => lane.Skipped);

    public IEnumerable<Delivery> Deliveries => Cursors.Select(cursor => cursor.Delivery).OfType<Delivery>();

    private IEnumerable<Cursor> Cursors => _withRows.SelectMany(lane => lane.Cursors);

    public void Add(CachedRow row)
    {
        var lane = LaneOf(row.Stream);
        lane.Add(row);
        _withRows.Add(lane);
        _withNews.Add(lane);
        if (row.Value is not null)
            _withValues.Enqueue(row);
    }

    /// <summary>The rows whose values cursors wait for. The cursors that are furthest behind come first.</summary>
    public List<CachedRow> Wanted(Func<CachedRow, bool> isDue) =>
        [
            .. Cursors
                .Select(cursor => (First: cursor.Wanted().FirstOrDefault(), Cursor: cursor))
                .Where(each => each.First is not null && isDue(each.First))
                .OrderBy(each => each.First!.Version)
                .SelectMany(each => each.Cursor.Wanted())
                .Distinct()
                .Take(Math.Min(size, RowsOfOneLoad)),
        ];

    /// <param name="row">A row that was wanted.</param>
    /// <param name="value">Null if the database no longer has it.</param>
    public void Loaded(CachedRow row, StoredBatch? value)
    {
        if (_lanes.GetValueOrDefault(row.Stream) is not { } lane || lane.At(row.Position) != row)
            return;
        (row.Value, row.IsGone) = (value, value is null);
        _withValues.Enqueue(row);
        _withNews.Add(lane);
    }

    /// <summary>What the agent gets from its receiver. It wakes the cursors of these rows' streams.</summary>
    /// <param name="remind">Also tell it of streams that wait for it, though they have nothing new.</param>
    public List<IBatchContainer> Tell(bool remind)
    {
        if (remind)
            _withNews.UnionWith(_withRows.Where(lane => lane.WaitsForAgent));
        List<IBatchContainer> offers = [.. _withNews.SelectMany(lane => lane.Tell()).Select(row => new Offer(row))];
        _withNews.Clear();
        return offers;
    }

    public IQueueCacheCursor GetCacheCursor(StreamId streamId, StreamSequenceToken? token)
    {
        var lane = LaneOf(streamId);
        var cursor = new Cursor(this, lane, lane.PositionOf(token));
        lane.Open(cursor);
        return cursor;
    }

    public void Close(Lane lane, Cursor cursor)
    {
        lane.Close(cursor);
        ForgetIfUnused(lane);
    }

    public bool TryPurgeFromCache(out IList<IBatchContainer> purgedItems)
    {
        purgedItems = [];
        while (_withValues.Count > size)
        {
            var dropped = _withValues.Dequeue();
            dropped.IsGone |= FinishesDroppedRows;
            dropped.Value = null;
        }

        foreach (var lane in _withRows.ToList())
        {
            foreach (var row in lane.TakeFinished())
            {
                row.Value = null;
                purgedItems.Add(new Offer(row));
            }

            ForgetIfUnused(lane);
        }

        return purgedItems.Count > 0;
    }

    /// <summary>The agent passes on what <see cref="Tell"/> gave it, and those rows are here.</summary>
    public void AddToCache(IList<IBatchContainer> messages) { }

    public bool IsUnderPressure() => false;

    public int GetMaxAddCount() => Math.Min(size, RowsOfOnePull);

    private Lane LaneOf(StreamId stream) =>
        _lanes.TryGetValue(stream, out var lane) ? lane : _lanes[stream] = new(stream);

    private void ForgetIfUnused(Lane lane)
    {
        if (!lane.IsEmpty)
            return;
        _withRows.Remove(lane);
        _withNews.Remove(lane);
        if (lane.Cursors.Count == 0)
            _lanes.Remove(lane.Stream);
    }
}
