using Orleans.Streams;

namespace GrainDb.Providers.Cache;

/// <summary>
/// One subscriber's place in its stream. It passes a row only when the subscriber has answered, the row is listed as
/// skipped, or the application's filter has left it out. Orleans also opens a cursor that it never moves, while it asks
/// for a stream's subscribers.
/// </summary>
internal sealed class Cursor(QueueCache cache, Lane lane, long start) : IQueueCacheCursor
{
    private const int FewestRowsToLoad = 8;
    private const int MostRowsToLoad = 512;

    private long _next = start;
    private Offer? _current;
    private Delivery? _skipped;

    /// <summary>How many rows it gave out since it last had to wait.</summary>
    private int _readAtOnce;

    /// <summary>Orleans has found the subscribed client gone, and is ending its subscription.</summary>
    private bool _hasLeft;

    public bool HasMoved { get; private set; }

    public bool IsDisposed { get; private set; }

    /// <summary>The delivery that has begun, and has neither succeeded nor been given up.</summary>
    public Delivery? Delivery { get; private set; }

    /// <summary>
    /// The first row that must stay. Orleans begins a delivery in the turn in which it moves the cursor. So between
    /// turns, a row that was given out and is in no delivery was left out by a filter.
    /// </summary>
    public long Holds => _hasLeft ? long.MaxValue : Delivery?.Rows[0].Position ?? _next;

    /// <summary>Whether it stands before a row that it can pass, and moves only when the agent wakes it.</summary>
    public bool CanMove => IsIdle && lane.At(_next) is { Value: not null } or { IsGone: true };

    private bool IsIdle => HasMoved && !_hasLeft && Delivery is null && _skipped is null or { IsListed: true };

    /// <summary>The rows whose values it waits for. A subscriber that keeps up gets more each time.</summary>
    public IEnumerable<CachedRow> Wanted() =>
        IsIdle && !CanMove
            ? lane.From(_next)
                .Take(Math.Clamp(2 * _readAtOnce, FewestRowsToLoad, MostRowsToLoad))
                .Where(row => row is { Value: null, IsGone: false })
            : [];

    public bool MoveNext()
    {
        var hasWaited = _current is null;
        (HasMoved, _hasLeft, _current) = (true, false, null);

        // After a second handshake, Orleans drops a failed delivery without a word.
        if (Delivery is { } dropped)
            (_next, Delivery) = (dropped.Rows[0].Position, null);
        if (cache.IsPaused || _skipped is { IsListed: false })
            return false;

        _next = Math.Max(_next, lane.Start);
        while (lane.At(_next) is { IsGone: true })
            _next++;
        if (lane.At(_next) is not { Value: not null } row)
            return false;

        (row.WasRead, _current, _skipped) = (true, new(row, this), null);
        _next++;
        _readAtOnce = hasWaited ? 1 : Math.Min(_readAtOnce + 1, MostRowsToLoad);
        return true;
    }

    public IBatchContainer GetCurrent(out Exception exception)
    {
        exception = null!;
        return _current!;
    }

    /// <summary>A repeated attempt belongs to the delivery of the first.</summary>
    public Delivery Begin(IReadOnlyList<CachedRow> rows, Guid subscription, GrainId subscriber) =>
        Delivery ??= new(rows, subscription, subscriber, TimeProvider.System.GetTimestamp());

    public void Delivered()
    {
        foreach (var row in Delivery?.Rows ?? [])
            row.WasDelivered = true;
        Delivery = null;
    }

    /// <summary>
    /// Orleans has given up. The cursor waits until the rows are listed: else a crash could bring them back after later
    /// ones, and no list would tell of it.
    /// </summary>
    public void RecordDeliveryFailure()
    {
        if (Delivery is not { } failed)
            return;
        (_skipped, Delivery, _hasLeft) = (failed, null, failed.Failure is ClientNotAvailableException);
        lane.Skipped.Add(failed);
    }

    /// <summary>Its lane has every row that it has not passed, so it never needs a new start.</summary>
    public void Refresh(StreamSequenceToken token) { }

    public void Dispose()
    {
        if (IsDisposed)
            return;
        IsDisposed = true;

        // Orleans also closes the cursors of a stream that it takes for idle. Their subscribers have not left.
        if (HasMoved && !_hasLeft && Delivery is null)
        {
            foreach (var row in lane.From(_next))
                row.WasRead = false;
        }

        cache.Close(lane, this);
    }
}
