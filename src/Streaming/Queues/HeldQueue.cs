using System.Collections.Concurrent;
using System.Diagnostics;
using GrainDb.Client.Core;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Subscribers;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace GrainDb.Providers.Queues;

/// <summary>A queue while this silo has its claim. It hands each row to the backlog of its stream.</summary>
/// <remarks>It runs with its backlogs, deliveries and sweeper on one scheduler, one task at a time.</remarks>
internal sealed class HeldQueue
{
    public const int MaxLoadedBytes = 16 << 20;

    private const int MaxCachedBytes = 16 << 20;
    private const int LoadsAtOnce = 16;
    private const int ReportedAtOnce = 5;

    /// <summary>Orleans takes <c>ab/c</c> and <c>a/bc</c> for equal, but their subscribers differ.</summary>
    private readonly ConcurrentDictionary<(StreamId Stream, int NamespaceBytes), StreamBacklog> _backlogs = [];
    private readonly Queue<QueuedRow> _cached = [];
    private readonly ReadLimit _loads = new(LoadsAtOnce);
    private readonly QueueReader _reader;
    private long _cachedBytes;
    private long _reportedAt;
    private bool _hasScanned;

    /// <summary>
    /// Above all tokens of the backlogs that have ended, so that a stream's next backlog repeats none.
    /// </summary>
    private EventSequenceTokenV2 _firstToken = new(0, 0);

    public HeldQueue(ProviderParts provider, QueueId id, QueueClaim claim, QueueLog log, CancellationToken ending)
    {
        (Provider, Claim, Log, Ending) = (provider, claim, log, ending);
        (Prefix, ProgressPrefix) = (provider.Rows.Keys.RowsOf(id), provider.Rows.Keys.ProgressOf(id));
        Work = new(log, provider.Times, ending);
        Subscribers = new(provider.Name, provider.Classes, provider.Host, ending);
        _reader = new(provider.Rows, Prefix, provider.Times, log);
        Sweeper = new(this, _reader);
        Progress = new(this);
    }

    public ProviderParts Provider { get; }

    public string Prefix { get; }

    public string ProgressPrefix { get; }

    public QueueClaim Claim { get; }

    public QueueLog Log { get; }

    public QueueWork Work { get; }

    public StreamSubscribers Subscribers { get; }

    public QueueSweeper Sweeper { get; }

    public QueueProgress Progress { get; }

    public CancellationToken Ending { get; }

    /// <summary>The values that its deliveries hold.</summary>
    public long LoadedBytes { get; set; }

    public IEnumerable<StreamBacklog> Backlogs => _backlogs.Select(each => each.Value);

    /// <summary>
    /// Ends when the deliveries that run now have ended. After <see cref="Ending"/>, each makes no more calls.
    /// </summary>
    public Task DeliveriesEnded =>
        Task.WhenAll(Backlogs.SelectMany(backlog => backlog.Deliveries).Select(delivery => delivery.Running));

    public Task RunAsync() =>
        Task.WhenAll(
            Work.RepeatAsync("be read", ReadAsync, TimeSpan.Zero),
            Work.RepeatAsync("hand out its rows", DispatchAsync, TimeSpan.Zero),
            Work.RepeatAsync("delete delivered events", Sweeper.SweepAsync, Provider.Times.Sweep),
            Work.RepeatAsync("store the progress of subscribers", Progress.StoreWaitingAsync, Provider.Times.Progress),
            Work.RepeatAsync("report", _ => ReportAsync(), Provider.Times.Standstill / 4)
        );

    /// <summary>How many rows wait, and since when the oldest does. Any thread may ask.</summary>
    public (long Rows, DateTimeOffset? Oldest) Measure()
    {
        var parked = Backlogs.Where(backlog => backlog.ParkedEnd > backlog.Start).ToList();
        var oldest = parked.Select(backlog => (long?)backlog.ParkedVersion).Append(_reader.OldestVersion).Min();
        return (
            _reader.Count + parked.Sum(backlog => backlog.ParkedEnd - backlog.Start),
            oldest is { } version ? Versions.ToTime(version) : null
        );
    }

    public Task<Dictionary<string, Row>> LoadAsync(List<string> keys) =>
        _loads.RunAsync(() => Provider.Rows.Table.GetManyAsync(keys, Ending), Ending);

    public void Remove(StreamBacklog backlog)
    {
        _backlogs.TryRemove(KeyOf(backlog.Stream), out _);
        if (backlog.NextToken.CompareTo(_firstToken) > 0)
            _firstToken = backlog.NextToken;
    }

    private static (StreamId, int) KeyOf(StreamId stream) => (stream, stream.Namespace.Length);

    private StreamBacklog BacklogOf(StreamId stream) =>
        _backlogs.GetOrAdd(
            KeyOf(stream),
            static (key, queue) => new(new(queue.Provider.Name, key.Stream), queue, queue._firstToken),
            this
        );

    private async Task ReadAsync(CancellationToken ending)
    {
        var stored = _hasScanned ? [] : await Progress.ReadAsync(ending);
        var names = stored.Values.OfType<StoredProgress>().SelectMany(ResumedProgress.NamesIn);
        var scan = await _reader.ScanAsync([.. names], ending);
        if (_hasScanned)
            await CheckParkedAsync(scan.Parked);
        else
            Begin(scan, stored);
        await _reader.FollowAsync(scan, ending);
    }

    /// <summary>
    /// It does not yield, so each backlog has all its rows and its progress before it reads subscribers.
    /// </summary>
    private void Begin(QueueScan scan, Dictionary<string, StoredProgress?> stored)
    {
        _hasScanned = true;
        foreach (var parked in scan.Parked)
            BacklogOf(parked.Stream).BeginWith(parked);
        var rows = _reader.TakeRows(scan);
        rows.ForEach(Add);
        Provider.Metrics.CountRead(Provider.Name, rows.Count);

        var named = scan.Parked.ToDictionary(parked => KeyOf(parked.Stream), parked => parked.Named);
        foreach (var (key, backlog) in _backlogs)
            backlog.Resume(stored.GetValueOrDefault(backlog.ProgressKey), named.GetValueOrDefault(key) ?? []);
        Progress.Adopt(stored.Keys);
    }

    private void Add(QueuedRow row)
    {
        BacklogOf(row.Stream).Add(row);
        Cache(row);
    }

    /// <summary>
    /// The pause lets the next rows share their reads of subscribers. It ends at the same moment for all queues.
    /// </summary>
    private async Task DispatchAsync(CancellationToken ending)
    {
        await _reader.Found.WaitToReadAsync(ending);
        var count = 0;
        for (; _reader.Found.TryRead(out var row); count++)
            Add(row);

        Provider.Metrics.CountRead(Provider.Name, count);
        var round = Math.Max(1, (long)Provider.Options.GetQueueMsgsTimerPeriod.TotalMilliseconds);
        if (count < QueueReader.RowsReadAhead)
            await Task.Delay(TimeSpan.FromMilliseconds(round - (Environment.TickCount64 % round)), ending);
    }

    /// <summary>The oldest values go first, so a subscriber that stands still takes no room from others.</summary>
    private void Cache(QueuedRow row)
    {
        if (row.Cached is null)
            return;
        _cached.Enqueue(row);
        _cachedBytes += row.Bytes;
        while (_cached.Count > Provider.CacheSize || _cachedBytes > MaxCachedBytes)
        {
            var oldest = _cached.Dequeue();
            (oldest.Cached, _cachedBytes) = (null, _cachedBytes - oldest.Bytes);
        }
    }

    /// <summary>If a failover or a restore has brought back deleted rows, the queue begins anew.</summary>
    private async Task CheckParkedAsync(List<ParkedRows> found)
    {
        foreach (var parked in found)
        {
            if (
                await HasReturnedAsync(parked.Stream, parked.First)
                || await HasReturnedAsync(parked.Stream, parked.Last)
            )
                await Claim.DropAsync(Ending);
        }
    }

    private async Task<bool> HasReturnedAsync(StreamId stream, long position)
    {
        return !IsKnown()
            && await Provider.Rows.Table.GetAsync(StreamKeys.ParkedOf(Prefix, stream, position), Ending) is not null
            && !IsKnown();

        bool IsKnown() =>
            _backlogs.TryGetValue(KeyOf(stream), out var backlog)
            && position >= backlog.Start
            && position < backlog.ParkingEnd;
    }

    private Task ReportAsync()
    {
        if (Stopwatch.GetElapsedTime(_reportedAt) < Provider.Times.Standstill)
            return Task.CompletedTask;
        var waiting = Backlogs
            .SelectMany(backlog => backlog.Deliveries)
            .Where(each => each.Waited >= Provider.Times.Standstill)
            .ToList();
        foreach (var delivery in waiting.OrderByDescending(each => each.Waited).Take(ReportedAtOnce))
        {
            delivery.Report(others: waiting.Count - 1);
            _reportedAt = Stopwatch.GetTimestamp();
        }

        return Task.CompletedTask;
    }
}
