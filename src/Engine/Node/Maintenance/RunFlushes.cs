using System.Diagnostics.Metrics;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Lends <see cref="RunStorage.Relieve"/> a thread as soon as memory is tight, and reports the figures of runs.
/// </summary>
internal sealed class RunFlushes(
    INodeSettings node,
    MemoryGuard memory,
    RunStorage runs,
    IScheduler scheduler,
    TimeProvider time,
    ILogger<RunFlushes> logger
) : BackgroundLoop(time, logger)
{
    private volatile TaskCompletionSource _rose = new();

    protected override TimeSpan Period => Continuous;

    private TimeSpan Round => TimeSpan.FromMilliseconds(runs.Use == RunUse.Always ? 50 : 1000);

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        _rose = new();
        memory.LevelRose ??= () => _rose.TrySetResult();
        if (memory.Level == MemoryLevel.Ample)
            runs.Relieve();
        else
            await scheduler.RunLongAsync(runs.Relieve).WaitAsync(stopping);
        await Task.WhenAny(_rose.Task, Task.Delay(Round, Time, stopping));
        await Task.Yield(); // whoever raised the level must not do the flush
    }

    protected override Meter CreateMeter()
    {
        var meter = ProcessMeter.OfNode(node.Name);
        meter.CreateObservableGauge(
            "graindb.cache.used",
            () => runs.Cache.Bytes,
            "By",
            "Memory of the cache for runs."
        );
        meter.CreateObservableCounter(
            "graindb.cache.hits",
            () => runs.Cache.Hits,
            "{block}",
            "Blocks of runs that requests found in the cache."
        );
        meter.CreateObservableCounter(
            "graindb.cache.misses",
            () => runs.Cache.Misses,
            "{block}",
            "Blocks of runs that requests had to read from disk."
        );
        meter.CreateObservableGauge(
            "graindb.runs.stored",
            () => runs.StoredBytes,
            "By",
            "Size of the runs of the replicas in memory."
        );
        meter.CreateObservableCounter(
            "graindb.runs.written",
            () => runs.WrittenBytes,
            "By",
            "Bytes that flushes, merges, splits and snapshots have written to runs."
        );
        meter.CreateObservableGauge(
            "graindb.runs.waiting_merges",
            runs.CountWaitingMerges,
            "{replica}",
            "Replicas whose merge is due and has not begun."
        );
        meter.CreateObservableGauge(
            "graindb.lane.waiting",
            () => runs.Lane?.Waiting ?? 0,
            "{slice}",
            "Scans and other long work of this process that wait for their turn. A long queue slows those "
                + "down, but no get, write or short query."
        );
        meter.CreateObservableGauge(
            "graindb.runs.damaged",
            () => runs.DamagedReplicas,
            "{replica}",
            "Open replicas with a damaged run."
        );
        return meter;
    }
}
