using System.Diagnostics;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Subscribers;
using Orleans.Providers.Streams.Common;

namespace GrainDb.Providers.Queues;

/// <summary>The waiting rows of one stream, numbered in their order: first the parked ones, then the others.</summary>
/// <remarks>
/// What must hold: a row lies before <see cref="Settled"/> only if the subscribers were read after its arrival, and
/// each one's delivery has passed it. An earlier holder of the queue may have done both, and stored that as progress.
/// </remarks>
internal sealed class StreamBacklog(QualifiedStreamId stream, HeldQueue queue, EventSequenceTokenV2 firstToken)
{
    private readonly List<QueuedRow> _rows = [];
    private readonly Dictionary<Subscriber, SubscriberDelivery> _deliveries = [];

    /// <summary>The rows before this position have their deliveries.</summary>
    private RowMark _addressed;
    private RowMark _end;

    /// <summary>Only until the subscribers are read for the first time.</summary>
    private ResumedProgress? _resumed;

    /// <summary>Only for the grains that have several subscriptions of this stream.</summary>
    private Dictionary<GrainId, GrainReceipts>? _receipts;
    private long _endOfLastRound;

    public QualifiedStreamId Stream => stream;

    public long Start { get; private set; }

    /// <summary>The position of the first of <see cref="Rows"/>.</summary>
    public long ParkedEnd { get; private set; }

    /// <summary>A row before this position may be parked, though no answer has said so.</summary>
    public long ParkingEnd { get; set; }

    /// <summary>The version at which the oldest parked row was published, as of its last read.</summary>
    public long ParkedVersion { get; private set; }

    public int LargestBytes { get; private set; } = 1;

    public long End => ParkedEnd + _rows.Count;

    public long Settled =>
        _deliveries.Count == 0 ? _addressed.Position : _deliveries.Values.Min(delivery => delivery.Next);

    public EventSequenceTokenV2 NextToken { get; private set; } = firstToken;

    /// <summary>Those that are not parked.</summary>
    public IReadOnlyList<QueuedRow> Rows => _rows;

    public IEnumerable<SubscriberDelivery> Deliveries => _deliveries.Values;

    public bool HasSeveralSubscribers => _receipts is not null;

    /// <summary>Null until it has several subscribers, or one that leaves out an event.</summary>
    public UntakenEvents? Untaken { get; set; }

    public string ProgressKey => field ??= StreamKeys.ProgressOf(queue.ProgressPrefix, stream);

    /// <summary>Whether <see cref="DescribeProgress"/> may differ from what is stored.</summary>
    public bool HasNewProgress { get; set; }

    public void BeginWith(ParkedRows parked)
    {
        (Start, _addressed, _end) = (parked.First, new(parked.First), parked.End);
        ParkedEnd = ParkingEnd = parked.Last + 1;
        (ParkedVersion, NextToken, LargestBytes) = (parked.FirstVersion, parked.NextToken, parked.LargestBytes);
        AddressAsync().Ignore();
    }

    /// <summary>
    /// A token has the row's version. A row that appears late, as after a failover, gets the next token of the newest
    /// version instead, so that tokens still grow.
    /// </summary>
    public void Add(QueuedRow row)
    {
        row.Token = row.Version > NextToken.SequenceNumber ? new(row.Version, 0) : NextToken;
        NextToken = new(row.Token.SequenceNumber, row.Token.EventIndex + Math.Max(1, row.Events));
        (row.ArrivedAt, LargestBytes) = (Stopwatch.GetTimestamp(), Math.Max(LargestBytes, row.Bytes));
        _rows.Add(row);
        queue.Sweeper.NoteLength(this);
        _end = MarkOf(row, End - 1);
        if (_addressed.Position == End - 1)
            AddressAsync().Ignore();
    }

    /// <summary>Says that its rows are from an earlier holder of the queue, and how far that one had come.</summary>
    /// <param name="stored">Null if it has stored no progress.</param>
    /// <param name="parked">The marks of the parked rows that the progress names.</param>
    public void Resume(StoredProgress? stored, List<RowMark> parked)
    {
        _endOfLastRound = End;
        if (stored is not null)
            _resumed = new(stored, Start, parked.Concat(_rows.Select((row, index) => MarkOf(row, ParkedEnd + index))));
    }

    /// <summary>Tells whether it still has a row that it had when this was last called.</summary>
    public bool HasWaitedForRound()
    {
        (var before, _endOfLastRound) = (_endOfLastRound, End);
        return Start < before;
    }

    /// <summary>Null while none of its rows has deliveries.</summary>
    public StoredProgress? DescribeProgress()
    {
        if (Describe(_addressed) is not { } addressed)
            return null;
        var behind = _deliveries.Where(each => each.Value.Next < _addressed.Position).ToList();
        return new(
            addressed,
            behind.ConvertAll(each => new StoredSubscriber(
                each.Key.Id,
                ResumedProgress.TypeOf(each.Key),
                Describe(each.Value.Passed)
            )),
            behind
                .Select(each => each.Key.Grain)
                .Where(grain => ReceiptsOf(grain) is not null)
                .Distinct()
                .ToDictionary(RowKey.Of, grain => ReceiptsOf(grain)!.ToStored(), StringComparer.Ordinal)
        );

        StoredMark? Describe(RowMark mark) =>
            mark.Position > Start && mark.Name is { } name ? new(name, mark.Position - Start) : null;
    }

    /// <summary>Null unless the grain has several subscriptions of this stream.</summary>
    public GrainReceipts? ReceiptsOf(GrainId grain) => _receipts?.GetValueOrDefault(grain);

    /// <summary>A delivery has passed rows.</summary>
    public void NoteProgress()
    {
        HasNewProgress = true;
        queue.Sweeper.Add(this);
    }

    /// <summary>Null for a parked row.</summary>
    public QueuedRow? At(long position) => position < ParkedEnd ? null : _rows[(int)(position - ParkedEnd)];

    public string ParkedKeyOf(long position) => StreamKeys.ParkedOf(queue.Prefix, stream, position);

    /// <summary>A row that somebody has deleted is null.</summary>
    public async Task<LoadedRow?[]> LoadAsync(long from, int count, bool mayUseCache)
    {
        var loaded = new LoadedRow?[count];
        var known = loaded.Select((_, index) => At(from + index)).ToArray();
        for (var index = 0; mayUseCache && index < loaded.Length; index++)
            loaded[index] = known[index]?.Cached is { } cached ? Unparked(index, cached) : null;
        await FillAsync(index => known[index]?.Key, Unparked);
        if (Array.TrueForAll(loaded, row => row is not null))
            return loaded;

        // Rows move only this way, so the two reads miss none. But another receiver would number them differently.
        await FillAsync(index => ParkedKeyOf(from + index), (_, row) => LoadedRow.FromParked(queue.Prefix, row));
        await queue.Claim.CheckAsync(queue.Ending);
        queue.Ending.ThrowIfCancellationRequested();
        if (loaded[0] is { } first && from == Settled)
            ParkedVersion = first.Token.SequenceNumber;
        return loaded;

        LoadedRow Unparked(int index, Row row) => new(from + index, row.Key, known[index]!.Token, row);

        async Task FillAsync(Func<int, string?> keyOf, Func<int, Row, LoadedRow> take)
        {
            var keys = loaded.Select((row, index) => row is null ? keyOf(index) : null).ToList();
            if (keys.TrueForAll(key => key is null))
                return;
            foreach (var (key, row) in await queue.LoadAsync([.. keys.OfType<string>()]))
            {
                var index = keys.IndexOf(key);
                loaded[index] = take(index, row);
            }
        }
    }

    public void Remove(Subscriber served) => _deliveries.Remove(served);

    /// <summary>Forgets the rows before a position, which are parked now. Returns their former keys.</summary>
    public List<string> Parked(long end)
    {
        var gone = _rows.GetRange(0, (int)Math.Max(0, end - ParkedEnd));
        if (Start == ParkedEnd && gone.Count > 0)
            ParkedVersion = gone[0].Version;
        gone.ForEach(row => row.Cached = null);
        _rows.RemoveRange(0, gone.Count);
        ParkedEnd += gone.Count;
        queue.Sweeper.NoteLength(this);
        return gone.ConvertAll(row => row.Key);
    }

    /// <summary>The same for rows that are deleted.</summary>
    public List<string> Deleted(long end)
    {
        var keys = Parked(end);
        (Start, HasNewProgress) = (end, true);
        if (Start == End)
            queue.Remove(this);
        return keys;
    }

    private static RowMark MarkOf(QueuedRow row, long position) => new(position + 1, row.Key, row.Token.SequenceNumber);

    private async Task AddressAsync()
    {
        await Task.Yield(); // the rows that arrive together share a read
        while (_addressed.Position < End)
        {
            var (end, subscribers) = (_end, Array.Empty<Subscriber>());
            await queue.Work.UntilDoneAsync(
                "read subscriptions",
                async _ => subscribers = await queue.Subscribers.ReadAsync(stream),
                stream.StreamId
            );
            if (subscribers.Length == 0)
                queue.Provider.Metrics.CountDropped(queue.Provider.Name, end.Position - _addressed.Position);
            _receipts = subscribers.Length > 1 ? ReceiptsFor(subscribers) : null;
            foreach (var subscriber in subscribers)
            {
                if (_deliveries.TryGetValue(subscriber, out var delivery))
                    delivery.End = end;
                else if ((_resumed?.PassedBy(subscriber) ?? _addressed) is var start && start.Position < end.Position)
                    (_deliveries[subscriber] = new(subscriber, this, queue, start) { End = end }).Start();
            }

            // Else each move of a queue would write the progress of all its waiting streams again.
            HasNewProgress |= end.Position > (_resumed?.Addressed ?? _addressed).Position;
            (_addressed, _resumed) = (end, null);
            queue.Sweeper.Add(this);
        }
    }

    private Dictionary<GrainId, GrainReceipts> ReceiptsFor(Subscriber[] subscribers)
    {
        var all = new Dictionary<GrainId, GrainReceipts>();
        foreach (var own in subscribers.GroupBy(each => each.Grain).Where(own => own.Count() > 1))
        {
            var receipts = all[own.Key] = ReceiptsOf(own.Key) ?? new(_resumed?.TakenBy(own.Key) ?? []);
            receipts.HasOneFilter = own.DistinctBy(each => each.Filter, StringComparer.Ordinal).Count() == 1;
        }

        return all;
    }
}
