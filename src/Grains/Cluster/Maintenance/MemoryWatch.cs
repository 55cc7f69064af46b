using System.Diagnostics.Metrics;
using GrainDb.Engine;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Metrics;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Tells the node's <see cref="MemoryGuard"/> what only the host knows: whether the heap is nearly full.
/// Reports the guard's figures in the log and in metrics.
/// </summary>
internal sealed class MemoryWatch(NodeOptions node, MemoryGuard memory, TimeProvider time, ILogger<MemoryWatch> logger)
    : BackgroundLoop(time, logger)
{
    private const double FullHeapShare = 0.85;

    private static readonly TimeSpan Round = TimeSpan.FromSeconds(1);

    /// <summary>A node that refuses writes allocates little, so no collection would show that it has room.</summary>
    private static readonly TimeSpan CollectInterval = TimeSpan.FromSeconds(5);

    /// <summary>How often full memory is logged again.</summary>
    private static readonly TimeSpan Reminder = TimeSpan.FromMinutes(10);

    private static readonly Counter<long> Swallowed = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.memory.swallowed_failures",
        "{allocation}",
        "Allocations that failed in the background, where no caller could get an error. Log 1142 reports them."
    );

    private long? _loggedAt;
    private long _collectedAt;

    protected override TimeSpan Period => Round;

    protected override bool BeginsAtOnce => true;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        LookAtHeap();
        LogChange();
        ReportSwallowed();
        return Task.CompletedTask;
    }

    protected override Meter CreateMeter()
    {
        var meter = ProcessMeter.OfNode(node.Name);
        meter.CreateObservableGauge(
            "graindb.memory.used",
            () =>
                Enum.GetValues<MemoryPart>()
                    .Select(part => new Measurement<long>(
                        memory.BytesOf(part),
                        new KeyValuePair<string, object?>("part", part.ToString().ToLowerInvariant())
                    )),
            "By",
            "Memory that counts against the node's budget, by `part`."
        );
        meter.CreateObservableGauge(
            "graindb.memory.budget",
            () => memory.BudgetBytes,
            "By",
            "Memory for data, above which the node refuses writes."
        );
        meter.CreateObservableGauge(
            "graindb.memory.full",
            () => memory.Level >= MemoryLevel.Full ? 1 : 0,
            "{node}",
            "1 while the node's memory is full and writes are refused."
        );
        return meter;
    }

    /// <summary>
    /// Only a blocking collection of all generations tells what is alive. One in the background also leaves the garbage
    /// that arises meanwhile, so it can only show that there is room.
    /// </summary>
    private void LookAtHeap()
    {
        // Pools give up their idle arrays only after a collection has counted them, so a second one must confirm it.
        if (!memory.IsHeapFull && IsNearLimit(GC.GetGCMemoryInfo(GCKind.FullBlocking)))
            GC.Collect();
        var (blocking, background) = (GC.GetGCMemoryInfo(GCKind.FullBlocking), GC.GetGCMemoryInfo(GCKind.Background));
        memory.IsHeapFull =
            blocking.Index > background.Index ? IsNearLimit(blocking) : memory.IsHeapFull && IsNearLimit(background);
        if (!memory.IsHeapFull || Time.GetElapsedTime(_collectedAt) < CollectInterval)
            return;
        _collectedAt = Time.GetTimestamp();
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
    }

    private static bool IsNearLimit(GCMemoryInfo after) =>
        after.HeapSizeBytes - after.FragmentedBytes > after.TotalAvailableMemoryBytes * FullHeapShare;

    private void LogChange()
    {
        var reason = memory.FullReason;
        if (reason is not null && (_loggedAt is not { } last || Time.GetElapsedTime(last) >= Reminder))
        {
            MemoryWatchLog.Full(Logger, reason);
            _loggedAt = Time.GetTimestamp();
        }
        else if (reason is null && _loggedAt is not null)
        {
            MemoryWatchLog.HasRoom(Logger, memory.UsedBytes, memory.BudgetBytes);
            _loggedAt = null;
        }
    }

    private void ReportSwallowed()
    {
        var count = OutOfMemory.TakeSwallowed();
        Swallowed.Add(count);
        if (count > 0)
            MemoryWatchLog.Swallowed(Logger, count);
    }
}

/// <summary>Log messages about memory: event ids 1140–1149.</summary>
internal static partial class MemoryWatchLog
{
    [LoggerMessage(
        1140,
        LogLevel.Error,
        "{Reason}; reads continue. Give the node more memory, or free some as in docs/operations/memory.md#full-memory"
    )]
    public static partial void Full(ILogger logger, string reason);

    [LoggerMessage(1141, LogLevel.Information, "the node takes writes again: its data takes {Used} bytes of {Budget}")]
    public static partial void HasRoom(ILogger logger, long used, long budget);

    [LoggerMessage(
        1142,
        LogLevel.Error,
        "{Count} allocations failed, so responses or log entries may be missing; give the node more memory"
    )]
    public static partial void Swallowed(ILogger logger, long count);
}
