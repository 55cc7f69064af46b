using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Collects garbage, and unloads replicas that are idle. When memory or file descriptors are short it unloads the
/// longest idle replicas early. It does one thing at a time, so that it never uses more than one core.
/// </summary>
internal sealed class RangeMaintenance(
    ReplicaHost host,
    NodeReplicas replicas,
    MemoryGuard memory,
    DiskRoom disk,
    MultiRegionRanges multiRegion,
    CatalogCache catalog,
    GarbageCollection garbage,
    IdleGarbage idleGarbage,
    IStorageSettings options,
    TimeProvider time,
    ILogger<RangeMaintenance> logger
) : BackgroundLoop(time, logger)
{
    /// <summary>With fewer free file descriptors, it unloads replicas after <see cref="ShortestIdle"/>.</summary>
    private const int FreeDescriptors = 2 * Descriptors.LeastFree;

    private static readonly TimeSpan ShortestIdle = TimeSpan.FromSeconds(1);

    protected override TimeSpan Period => options.MaintenanceInterval;

    /// <summary>An unloaded range serves no read until the first record of a new leader is on the disk.</summary>
    private bool HasRoomToWake =>
        disk.FullReason is null || disk.FreeBytes >= options.Wal.ElectionBytes || ControlFaults.UnloadWithoutRoom;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        replicas.ReopenFailed();
        await CollectGarbageAsync(stopping);
        foreach (var eventual in replicas.Open.Select(slot => slot.Logged).OfType<EventualReplica>())
            eventual.ExpireRequests();
        await UnloadAsync(stopping);
        await FreeDescriptorsAsync(stopping);
        idleGarbage.WakeOne();
    }

    protected override void LogFailure(Exception exception) => RangeMaintenanceLog.RoundFailed(Logger, exception);

    /// <summary>One round of collection over all loaded replicas.</summary>
    public async Task CollectGarbageAsync(CancellationToken stopping)
    {
        foreach (var slot in host.Open.TakeWhile(_ => !stopping.IsCancellationRequested))
        {
            try
            {
                if (
                    slot.Leader is { IsStopped: false } leader
                    && (garbage.IsDue(leader, options.ShortestCollectionInterval) || idleGarbage.IsDue(leader))
                )
                    await garbage.CollectAsync(leader).WaitAsync(stopping);
                else if (slot.Replica is { } replica)
                    await GarbageCollection.SweepAsync(replica);
            }
            catch (Exception exception)
                when (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
            {
                CountFailures(1);
                RangeMaintenanceLog.CollectionFailed(Logger, exception, slot.Range);
            }
        }
    }

    private async Task UnloadAsync(CancellationToken stopping)
    {
        var open = replicas
            .Open.Select(slot => (slot.Range, Idle: slot.IdleFor, Bytes: slot.Logged?.AllocatedBytes ?? 0))
            .OrderByDescending(entry => entry.Idle)
            .ToList();
        var early = new EarlyUnloading(memory, open.Select(entry => (entry.Idle, entry.Bytes)));
        foreach (var (range, idle, bytes) in open)
        {
            var isEarly = early.IsDue(idle, bytes) && (early.IsLoadWaiting || !idleGarbage.WaitsToCollect(range));
            var isDue =
                (idle >= options.UnloadIdleAfter && !idleGarbage.HasGarbageToErase(range) && HasRoomToWake)
                || (isEarly && IsWorthUnloading(range, bytes));
            if (!isDue || multiRegion.StaysLoaded(range) || NeedsLeader(range))
                continue;
            early.NoteUnloaded(idle, bytes);
            idleGarbage.NoteUnloading(range);
            await replicas.HostOf(range).UnloadAsync(range, stopping);
        }
    }

    /// <summary>Each open replica keeps a file open, and other ranges may wait for a descriptor.</summary>
    private async Task FreeDescriptorsAsync(CancellationToken stopping)
    {
        if (Descriptors.HasFree(FreeDescriptors))
            return;
        foreach (var slot in replicas.Open.OrderByDescending(slot => slot.IdleFor).ToList())
        {
            var range = slot.Range;
            if (slot.IdleFor < ShortestIdle || range == RangeId.Meta || host.ColdStartFor(range) > TimeSpan.Zero)
                continue;
            if (multiRegion.StaysLoaded(range) || NeedsLeader(range) || Descriptors.HasFree(FreeDescriptors))
                continue;
            idleGarbage.NoteHurriedUnloading(range);
            await replicas.HostOf(range).UnloadAsync(range, stopping);
        }
    }

    /// <summary>A range that is being loaded has had no request yet, but one waits for it.</summary>
    private bool IsWorthUnloading(RangeId range, long bytes) =>
        bytes > 0 && range != RangeId.Meta && host.ColdStartFor(range) == TimeSpan.Zero;

    private bool NeedsLeader(RangeId range) => catalog.Find(range) is { } row && AlwaysLedRanges.HasTimers(row);
}

/// <summary>Log messages of maintenance: event ids 1100–1199.</summary>
internal static partial class RangeMaintenanceLog
{
    [LoggerMessage(
        1100,
        LogLevel.Error,
        "range {Range}: garbage collection failed. The node tries again. Report it if it repeats"
    )]
    public static partial void CollectionFailed(ILogger logger, Exception exception, RangeId range);

    [LoggerMessage(
        1101,
        LogLevel.Error,
        "a round of maintenance failed; the next round continues. Report it if it repeats"
    )]
    public static partial void RoundFailed(ILogger logger, Exception exception);
}
