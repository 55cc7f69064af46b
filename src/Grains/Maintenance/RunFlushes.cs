using System.Diagnostics.Metrics;
using GrainDb.Engine.Runs;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Lends <see cref="RunStorage.Relieve"/> a thread as soon as memory is tight, and reports the figures of runs.
/// </summary>
internal sealed class RunFlushes(NodeOptions node, NodeStorage storage, TimeProvider time, ILogger<RunFlushes> logger)
    : BackgroundLoop(time, logger)
{
    private volatile TaskCompletionSource _rose = new();

    protected override TimeSpan Period => Continuous;

    private TimeSpan Round => TimeSpan.FromMilliseconds(storage.Runs.Use == RunUse.Always ? 50 : 1000);

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        _rose = new(TaskCreationOptions.RunContinuationsAsynchronously);
        storage.Memory.LevelRose ??= () => _rose.TrySetResult();
        if (storage.Memory.Level == MemoryLevel.Ample)
            storage.Runs.Relieve();
        else
            await Task
                .Factory.StartNew(
                    storage.Runs.Relieve,
                    stopping,
                    TaskCreationOptions.LongRunning,
                    TaskScheduler.Default
                )
                .WaitAsync(stopping);
        await Task.WhenAny(_rose.Task, Task.Delay(Round, Time, stopping));
    }

    protected override Meter CreateMeter()
    {
        var (meter, runs) = (NodeMeter.Create(node), storage.Runs);
        meter.CreateObservableGauge("graindb.cache.used", () => runs.Cache.Bytes, "By", "Memory of the block cache.");
        meter.CreateObservableCounter(
            "graindb.cache.hits",
            () => runs.Cache.Hits,
            "{block}",
            "Blocks of versions that requests found in the cache."
        );
        meter.CreateObservableCounter(
            "graindb.cache.misses",
            () => runs.Cache.Misses,
            "{block}",
            "Blocks that requests read from runs."
        );
        meter.CreateObservableGauge(
            "graindb.runs.stored",
            () => runs.StoredBytes,
            "By",
            "The runs of the replicas that are open."
        );
        meter.CreateObservableCounter(
            "graindb.runs.written",
            () => runs.WrittenBytes,
            "By",
            "Written to runs by flushes, merges, splits and snapshots."
        );
        meter.CreateObservableGauge(
            "graindb.runs.waiting_merges",
            runs.CountWaitingMerges,
            "{replica}",
            "Replicas whose merge is due and has not begun."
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
