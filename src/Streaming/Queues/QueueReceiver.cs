using System.Diagnostics;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Cache;
using Orleans.Streams;

namespace GrainDb.Providers.Queues;

/// <summary>
/// One queue for as long as an agent has it. The agent's calls move rows between the cache and the loops that talk to
/// the database, and never wait for those.
/// </summary>
internal sealed class QueueReceiver : IQueueAdapterReceiver, IDisposable
{
    private static readonly TimeSpan ShortestTick = TimeSpan.FromMilliseconds(50);

    private readonly QueueTimes _times;
    private readonly QueueLog _log;
    private readonly SkippedEvents _skipped;
    private readonly QueueClaim _claim;
    private readonly QueueReader _reader;
    private readonly QueueSweeper _sweeper;
    private readonly ValueLoader _loader;
    private readonly CancellationTokenSource _stop = new();
    private Task _loops = Task.CompletedTask;
    private long _pulledAt = Stopwatch.GetTimestamp();
    private long _reportedAt = Stopwatch.GetTimestamp();
    private long _tickedAt;

    public QueueReceiver(StreamRows rows, QueueId queue, string cluster, int cacheSize, QueueTimes times, QueueLog log)
    {
        (_times, _log, _skipped, Cache, Stopping) = (times, log, new(rows), new(cacheSize), _stop.Token);
        _claim = new(rows, queue, cluster, times, log);
        _reader = new(rows, rows.Keys.RowsOf(queue), times, log);
        _sweeper = new(rows, _claim, _reader);
        _loader = new(rows, Cache, times, log);
    }

    public QueueCache Cache { get; }

    public CancellationToken Stopping { get; }

    /// <inheritdoc cref="QueueClaim.LostToAnotherCluster"/>
    public Task LostToAnotherCluster => _claim.LostToAnotherCluster;

    /// <summary>Null unless this receiver holds the queue.</summary>
    public (int Rows, DateTimeOffset? Oldest)? Measure() => _claim.IsHeld ? _reader.Measure() : null;

    public Task Initialize(TimeSpan timeout)
    {
        _loops = Task.Run(() =>
            Task.WhenAll(
                RepeatAsync("write its claim", _claim.StepAsync, PauseAsync),
                RepeatAsync("be read", WhileHeld(_reader.ReadAsync), _ => Task.CompletedTask),
                RepeatAsync("delete delivered events", WhileHeld(_sweeper.SweepAsync), _sweeper.WaitAsync),
                WatchAgentAsync()
            )
        );
        return Task.CompletedTask;
    }

    public Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount)
    {
        Volatile.Write(ref _pulledAt, Stopwatch.GetTimestamp());
        Cache.IsPaused = !_claim.IsHeld;
        if (Cache.IsPaused)
            return Task.FromResult<IList<IBatchContainer>>([]);

        // The agent pulls again at once after an answer with rows, so not every pull may remind it of some.
        var isTick = Stopwatch.GetElapsedTime(_tickedAt) >= ShortestTick;
        if (isTick)
        {
            _loader.Step(Stopping);
            foreach (var delivery in Cache.Skipped)
                delivery.Listing ??= Task.Run(() => ListAsync(delivery), CancellationToken.None);
            ReportStandstill();
        }

        for (var left = maxCount < 0 ? Cache.GetMaxAddCount() : maxCount; left > 0; left--)
        {
            if (!_reader.Found.TryRead(out var row))
                break;
            Cache.Add(row);
        }

        var offers = Cache.Tell(remind: isTick);
        if (isTick)
            _tickedAt = Stopwatch.GetTimestamp();
        return Task.FromResult<IList<IBatchContainer>>(offers);
    }

    public Task MessagesDeliveredAsync(IList<IBatchContainer> messages)
    {
        foreach (var offer in messages.Cast<Offer>())
            _sweeper.Add(offer.Row);
        return Task.CompletedTask;
    }

    /// <summary>
    /// The rows that are still in the cache stay stored. Orleans closes all cursors when it stops, and gives up the
    /// deliveries under way, so neither says anything about them.
    /// </summary>
    public async Task Shutdown(TimeSpan timeout)
    {
        await _stop.CancelAsync();
        await _loops.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var work in new[] { _sweeper.SweepAsync, _claim.ReleaseAsync })
        {
            using var limit = new CancellationTokenSource(_times.Farewell);
            await work(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Dispose();
    }

    public void Dispose()
    {
        _stop.Dispose();
        _claim.Dispose();
    }

    private Task PauseAsync(CancellationToken stopping) => Task.Delay(_times.Retry, stopping);

    private Func<CancellationToken, Task> WhileHeld(Func<CancellationToken, Task> work) =>
        async stopping =>
        {
            await _claim.WaitAsync(stopping);
            await work(stopping);
        };

    private async Task RepeatAsync(string what, Func<CancellationToken, Task> work, Func<CancellationToken, Task> wait)
    {
        while (true)
        {
            await UntilDoneAsync(what, work);
            await wait(Stopping);
        }
    }

    private async Task UntilDoneAsync(string what, Func<CancellationToken, Task> work)
    {
        while (true)
        {
            Stopping.ThrowIfCancellationRequested();
            try
            {
                await work(Stopping);
                return;
            }
            catch (Exception exception)
                when (exception is not ObjectDisposedException && !Stopping.IsCancellationRequested)
            {
                _log.Trouble(what, exception);
                await PauseAsync(Stopping);
            }
        }
    }

    private async Task ListAsync(Delivery delivery)
    {
        foreach (var row in delivery.Rows)
        {
            var id = StreamKeys.SkipId(row.Key, row.Version, delivery.Subscription);
            await UntilDoneAsync("list a skipped event", stopping => _skipped.AddAsync(id, row, delivery, stopping));
            _log.Skipped(delivery.Subscriber, row.Stream, id, delivery.Reason);
        }
    }

    private void ReportStandstill()
    {
        if (Stopwatch.GetElapsedTime(_reportedAt) < _times.Standstill)
            return;
        var waiting = Cache
            .Deliveries.Where(each => Stopwatch.GetElapsedTime(each.Began) >= _times.Standstill)
            .ToList();
        if (waiting.MinBy(each => each.Began) is not { } oldest)
            return;

        _log.SubscriberStands(
            oldest.Rows[0].Stream,
            (long)Stopwatch.GetElapsedTime(oldest.Began).TotalSeconds,
            oldest.Subscriber,
            oldest.Subscription,
            waiting.Count - 1,
            oldest.Reason
        );
        _reportedAt = Stopwatch.GetTimestamp();
    }

    /// <summary>Orleans 10.4 reads no queue while it cannot register as the producer of one of its streams.</summary>
    private async Task WatchAgentAsync()
    {
        using var timer = new PeriodicTimer(_times.Standstill);
        while (await timer.WaitForNextTickAsync(Stopping))
        {
            if (Stopwatch.GetElapsedTime(Volatile.Read(ref _pulledAt)) > _times.Standstill)
                _log.AgentStands();
        }
    }
}
