using System.Diagnostics;
using System.Threading.Channels;
using GrainDb.Providers.Rows;
using Microsoft.Extensions.Logging;
using Orleans.Serialization;
using Orleans.Streams;

namespace GrainDb.Providers.Queues;

/// <summary>
/// Reads one queue: first the rows that it has, by version, and then its changes since that snapshot. After any failure
/// it scans again. Rows are deleted only after their delivery, so the retention does not matter.
/// </summary>
internal sealed partial class QueueReceiver(
    RowTable table,
    string prefix,
    Serializer serializer,
    ILogger<QueueReceiver> logger
) : IQueueAdapterReceiver, IDisposable
{
    private const int ReadAheadBatches = 512;
    private const int GetsAtOnce = 16;

    private static readonly TimeSpan StuckAfter = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly Channel<EventBatch> _read = Channel.CreateBounded<EventBatch>(ReadAheadBatches);
    private readonly QueuePosition _position = new();
    private readonly List<string> _delivered = [];
    private readonly CancellationTokenSource _stopping = new();
    private long _pulledAt = Stopwatch.GetTimestamp();
    private Task _reading = Task.CompletedTask;
    private string? _problem;

    public Task Initialize(TimeSpan timeout)
    {
        _reading = Task.Run(() =>
            Task.WhenAll(KeepReadingAsync(_stopping.Token), ReportStandstillAsync(_stopping.Token))
        );
        return Task.CompletedTask;
    }

    public Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount) =>
        GetQueueMessagesAsync(maxCount, CancellationToken.None);

    public async Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount, CancellationToken cancellationToken)
    {
        await DeleteDeliveredAsync(cancellationToken); // Orleans does not repeat a report that has failed
        Volatile.Write(ref _pulledAt, Stopwatch.GetTimestamp());
        var batches = new List<IBatchContainer>();
        while (batches.Count < (maxCount < 0 ? ReadAheadBatches : maxCount) && _read.Reader.TryRead(out var batch))
            batches.Add(batch);
        return batches;
    }

    public Task MessagesDeliveredAsync(IList<IBatchContainer> messages) =>
        MessagesDeliveredAsync(messages, CancellationToken.None);

    public Task MessagesDeliveredAsync(IList<IBatchContainer> messages, CancellationToken cancellationToken)
    {
        _delivered.AddRange(messages.Cast<EventBatch>().Select(batch => batch.Key));
        return DeleteDeliveredAsync(cancellationToken);
    }

    public async Task Shutdown(TimeSpan timeout)
    {
        await _stopping.CancelAsync();
        await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Dispose();
    }

    public void Dispose() => _stopping.Dispose();

    private async Task DeleteDeliveredAsync(CancellationToken cancellationToken)
    {
        await table.DeleteAsync(_delivered, cancellationToken);
        _delivered.Clear();
    }

    /// <summary>Orleans says nothing while it waits for a subscriber that cannot be activated.</summary>
    private async Task ReportStandstillAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(StuckAfter);
        while (await timer.WaitForNextTickAsync(stopping))
        {
            if (Stopwatch.GetElapsedTime(Volatile.Read(ref _pulledAt)) > StuckAfter)
                LogStuck(prefix);
        }
    }

    private async Task KeepReadingAsync(CancellationToken stopping)
    {
        while (true)
        {
            try
            {
                var snapshot = await ReadBacklogAsync(stopping);
                await foreach (var row in table.WatchAsync(prefix, snapshot, stopping))
                    await OfferAsync(row, stopping);
            }
            catch (Exception exception)
                when (exception is not ObjectDisposedException && !stopping.IsCancellationRequested)
            {
                if (_problem != exception.Message)
                    LogWaiting(prefix, _problem = exception.Message);
                await Task.Delay(RetryPause, stopping);
            }
        }
    }

    /// <summary>Sorts only the keys, because the values of a backlog need not fit into memory.</summary>
    /// <returns>The snapshot.</returns>
    private async Task<string> ReadBacklogAsync(CancellationToken stopping)
    {
        var (backlog, snapshot) = (new List<(long Version, string Key)>(), "");
        await foreach (var page in table.ScanAsync(prefix, RowKey.EndOf(prefix), stopping))
        {
            backlog.AddRange(page.Rows.Select(row => (RowVersion.ToNumber(row.Version), row.Key)));
            snapshot = page.Snapshot;
        }

        backlog.RemoveAll(row => _position.HasPassed(row.Version, row.Key));
        foreach (var some in backlog.OrderBy(row => row.Version).Chunk(GetsAtOnce))
        {
            // The queue's former receiver may have delivered some meanwhile.
            var rows = await Task.WhenAll(some.Select(row => table.GetAsync(row.Key, stopping).AsTask()));
            foreach (var row in rows.OfType<Row>())
                await OfferAsync(row, stopping);
        }

        return snapshot;
    }

    private async Task OfferAsync(Row row, CancellationToken stopping)
    {
        var version = RowVersion.ToNumber(row.Version);
        if (_position.HasPassed(version, row.Key))
            return;

        var stored = Decode(row);
        await _read.Writer.WriteAsync(
            new(row.Key, stored, _position.Pass(version, row.Key, stored.Events.Count)),
            stopping
        );
        _problem = null;
    }

    /// <summary>
    /// The queue waits at a row that this silo cannot read. A newer version of the application may know its type.
    /// </summary>
    private StoredBatch Decode(Row row)
    {
        try
        {
            return serializer.Deserialize<StoredBatch>(row.Value.Bytes)
                ?? throw new InvalidDataException("It is null.");
        }
        catch (Exception exception)
        {
            throw new InvalidDataException($"Cannot read the row '{row.Key}': {exception.Message}", exception);
        }
    }

    [LoggerMessage(9710, LogLevel.Warning, "The queue {Queue} is read again: {Reason}")]
    private partial void LogWaiting(string queue, string reason);

    [LoggerMessage(9711, LogLevel.Warning, "The queue {Queue} has stood still for a minute; does a subscriber fail?")]
    private partial void LogStuck(string queue);
}
