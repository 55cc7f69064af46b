using System.Diagnostics;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Subscribers;
using Orleans.Providers.Streams.Common;

namespace GrainDb.Providers.Queues;

/// <summary>The waiting rows of one stream, numbered in their order: first the parked ones, then the others.</summary>
/// <remarks>
/// What must hold: a row lies before <see cref="Settled"/> only if the subscribers were read after its arrival, and
/// each one's delivery has passed it.
/// </remarks>
internal sealed class StreamBacklog(QualifiedStreamId stream, HeldQueue queue, EventSequenceTokenV2 firstToken)
{
    private readonly List<QueuedRow> _rows = [];
    private readonly Dictionary<Subscriber, SubscriberDelivery> _deliveries = [];

    /// <summary>The rows before this position have their deliveries.</summary>
    private long _addressed;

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

    public long Settled => _deliveries.Count == 0 ? _addressed : _deliveries.Values.Min(delivery => delivery.Next);

    public EventSequenceTokenV2 NextToken { get; private set; } = firstToken;

    /// <summary>Those that are not parked.</summary>
    public IReadOnlyList<QueuedRow> Rows => _rows;

    public IEnumerable<SubscriberDelivery> Deliveries => _deliveries.Values;

    public void BeginWith(ParkedRows parked)
    {
        Start = _addressed = parked.First;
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
        if (_addressed == End - 1)
            AddressAsync().Ignore();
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
        return gone.ConvertAll(row => row.Key);
    }

    /// <summary>The same for rows that are deleted.</summary>
    public List<string> Deleted(long end)
    {
        var keys = Parked(end);
        Start = end;
        if (Start == End)
            queue.Remove(this);
        return keys;
    }

    private async Task AddressAsync()
    {
        await Task.Yield(); // the rows that arrive together share a read
        while (_addressed < End)
        {
            var (end, subscribers) = (End, Array.Empty<Subscriber>());
            await queue.Work.UntilDoneAsync(
                "read subscriptions",
                async _ => subscribers = await queue.Subscribers.ReadAsync(stream),
                stream.StreamId
            );
            foreach (var subscriber in subscribers)
            {
                if (_deliveries.TryGetValue(subscriber, out var delivery))
                    delivery.End = end;
                else
                    (_deliveries[subscriber] = new(subscriber, this, queue, _addressed) { End = end })
                        .RunAsync()
                        .Ignore();
            }

            _addressed = end;
            queue.Sweeper.Add(this);
        }
    }
}
