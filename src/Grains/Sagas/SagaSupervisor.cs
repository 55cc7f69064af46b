using System.Diagnostics.Metrics;
using System.Text.Json;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Sagas.Indexing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Wakes the sagas that will soon be due, and those that are overdue, for example after their node died
/// (<see cref="SagaWakeWindow"/>). Each node supervises the ranges of sagas that it leads. So every live saga has
/// exactly one supervising node, without another election or more state. Waking a running saga is harmless.
/// </summary>
internal sealed class SagaSupervisor(
    NodeOptions node,
    SagaHomes homes,
    LocalRanges local,
    LiveNodes live,
    SagaRoutes routes,
    DatabaseTime time,
    ILogger<SagaSupervisor> logger
) : BackgroundLoop(time, logger)
{
    private const int WakesAtOnce = 32;

    private volatile int _stuck;
    private long _rowsRead;
    private HashSet<string> _lastNodes = [];

    // How far the last round has woken each bucket. A new leader of its range begins anew.
    private Dictionary<(RangeLeader Leader, char Bucket), DateTimeOffset> _wokenUntil = [];

    /// <summary>Stuck sagas in the ranges that this node leads.</summary>
    public int Stuck => _stuck;

    /// <summary>The rows that the scans of all rounds have read.</summary>
    public long RowsRead => Volatile.Read(ref _rowsRead);

    protected override TimeSpan Period => Continuous;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        var began = Time.GetTimestamp();
        await SuperviseBucketsAsync(stopping);
        await new SupervisionPause(Time, MayHaveLostSagas).WaitAsync(Time.GetElapsedTime(began), stopping);
    }

    protected override Meter CreateMeter()
    {
        var meter = ProcessMeter.OfNode(node.Name);
        meter.CreateObservableGauge(
            "graindb.saga.stuck",
            () => Stuck,
            "{saga}",
            "Sagas that need a person to continue, in the ranges that this node leads."
        );
        return meter;
    }

    private bool MayHaveLostSagas() =>
        !LiveNames().SetEquals(_lastNodes)
        || LedBucket.All(homes, local).Any(bucket => !_wokenUntil.ContainsKey((bucket.Leader, bucket.Name)));

    private HashSet<string> LiveNames() => live.Names().ToHashSet(StringComparer.Ordinal);

    /// <summary>
    /// Wakes due sagas at once if a node joined or left, or if this node has just begun to lead the range: their
    /// activations may be lost.
    /// </summary>
    private async Task SuperviseBucketsAsync(CancellationToken stopping)
    {
        var nodes = LiveNames();
        if (!nodes.SetEquals(_lastNodes))
            _wokenUntil.Clear();
        var wokenUntil = new Dictionary<(RangeLeader, char), DateTimeOffset>();
        var stuck = 0;
        foreach (var bucket in LedBucket.All(homes, local))
        {
            var key = (bucket.Leader, bucket.Name);
            var window = new SagaWakeWindow(Time.GetUtcNow(), _wokenUntil.TryGetValue(key, out var last) ? last : null);
            try
            {
                stuck += await bucket.IsIndexedAsync()
                    ? await SuperviseByIndexAsync(bucket, window, stopping)
                    : await SuperviseByEntriesAsync(bucket, window, stopping);
                wokenUntil[key] = window.Until;
            }
            catch (GrainDbException)
            {
                // This node no longer leads, or a prepared transaction holds a row. The next round tries again.
            }
            catch (Exception exception)
                when (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
            {
                CountFailures(1);
                SagasLog.NotSupervised(Logger, exception, bucket.Range.Id);
            }
        }

        _stuck = stuck;
        _lastNodes = nodes;
        _wokenUntil = wokenUntil;
    }

    /// <summary>Reads only the sagas that are active, due within the window, or stuck.</summary>
    /// <returns>The number of stuck sagas.</returns>
    private async Task<int> SuperviseByIndexAsync(LedBucket bucket, SagaWakeWindow window, CancellationToken stopping)
    {
        var end = SagaKeys.DueOf(bucket.Name, window.Until);
        await foreach (var page in bucket.ScanAsync(SagaKeys.DueOf(bucket.Name), keysOnly: true, end))
        {
            var due = Counted(page).Select(row => SagaKeys.TimeAndIdOf(row.Key.Span));
            await WakeAllAsync(due.Where(saga => window.Contains(saga.Time)).Select(saga => saga.Id), stopping);
        }

        // An active saga has been due since its row was written.
        await foreach (var page in bucket.ScanAsync(SagaKeys.ListOf(bucket.Name, SagaGroup.Active), keysOnly: true))
        {
            var due = Counted(page).Where(row => window.Contains(row.Version.ToTime()));
            await WakeAllAsync(due.Select(row => SagaKeys.TimeAndIdOf(row.Key.Span).Id), stopping);
        }

        var stuck = 0;
        await foreach (var page in bucket.ScanAsync(SagaKeys.ListOf(bucket.Name, SagaGroup.Stuck), keysOnly: true))
            stuck += Counted(page).Count;
        return stuck;
    }

    /// <summary>
    /// Reads all live sagas, until <see cref="SagaBackfill"/> has indexed the bucket. Also wakes those that were under
    /// way at a forced failover, so that they are held and show as stuck.
    /// </summary>
    /// <returns>The number of stuck sagas.</returns>
    private async Task<int> SuperviseByEntriesAsync(LedBucket bucket, SagaWakeWindow window, CancellationToken stopping)
    {
        var failedOverAt = bucket.Keyspace.FailedOverAt.ToTime();
        var stuck = 0;
        await foreach (var page in bucket.ScanAsync(SagaKeys.IndexOf(bucket.Name, hasEnded: false), keysOnly: false))
        {
            var entries = Decode(Counted(page), bucket);
            stuck += entries.Count(entry => SagaIndex.GroupOf(entry) == SagaGroup.Stuck);
            await WakeAllAsync(
                entries
                    .Where(entry => (entry.Due is { } due && window.Contains(due)) || entry.UpdatedAt < failedOverAt)
                    .Select(entry => entry.Id),
                stopping
            );
        }

        return stuck;
    }

    private IReadOnlyList<ScanItem> Counted(ScanResult page)
    {
        Interlocked.Add(ref _rowsRead, page.Items.Count);
        return page.Items;
    }

    private Task WakeAllAsync(IEnumerable<string> sagas, CancellationToken stopping) =>
        Parallel.ForEachAsync(
            sagas,
            new ParallelOptions { MaxDegreeOfParallelism = WakesAtOnce, CancellationToken = stopping },
            async (saga, token) => await WakeAsync(saga).WaitAsync(token)
        );

    private async Task WakeAsync(string saga)
    {
        try
        {
            await routes.WakeAsync(saga);
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            SagasLog.NotWoken(Logger, saga, exception.Message); // a round tries again when the saga is overdue
        }
    }

    private List<SagaIndexRow> Decode(IReadOnlyList<ScanItem> items, LedBucket bucket)
    {
        var rows = new List<SagaIndexRow>(items.Count);
        foreach (var item in items)
        {
            try
            {
                rows.Add(SagaIndexRow.Decode(item.Value.Span));
            }
            catch (JsonException exception)
            {
                SagasLog.UnreadableIndex(Logger, exception, bucket.Range.Id);
            }
        }

        return rows;
    }
}
