using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Brings this node's eventual replicas to agree with the others. Compares them soon after a node appeared or somebody
/// asked, and from time to time when they changed. A few comparisons at a time, each at a bounded rate.
/// </summary>
internal sealed class AntiEntropy(
    INodes nodes,
    EventualHost host,
    EventualPartitions partitions,
    EventualTransport transport,
    TombstoneCollection tombstones,
    EventualInstruments instruments,
    EventualOptions options,
    TimeProvider time,
    ILogger<AntiEntropy> logger
) : BackgroundLoop(time, logger)
{
    /// <summary>Comparisons that this node leads at a time.</summary>
    private const int MaxAtOnce = 4;

    /// <summary>
    /// The same for partitions in several regions, whose comparisons mostly wait for the network. They have their own
    /// count, so that they delay no others.
    /// </summary>
    private const int MaxMultiRegionAtOnce = 32;

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(200);

    /// <summary>Pause after a comparison failed although all nodes are live.</summary>
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(2);

    /// <summary>The same while a node is down: its return starts a comparison anyway.</summary>
    private static readonly TimeSpan PauseWhileAway = TimeSpan.FromSeconds(15);

    /// <summary>How often the tree of a replica is checked against its states, to notice silent errors.</summary>
    private static readonly TimeSpan VerifyInterval = TimeSpan.FromHours(6);

    private readonly ConcurrentDictionary<RangeId, RepairSchedule> _schedules = new();
    private HashSet<string> _seen = new(StringComparer.Ordinal);
    private CatalogSnapshot? _swept;
    private int _running;
    private int _runningMultiRegion;

    /// <summary>Has this node's replica compared with all others soon.</summary>
    /// <returns>False when this node has no replica.</returns>
    public bool Request(RangeId partition)
    {
        if (host.IdOf(partition) is null)
            return false;
        ScheduleOf(partition).Request();
        return true;
    }

    protected override TimeSpan Period => Round;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        RequestForArrivals();
        transport.TakeMissed().ForEach(partition => ScheduleOf(partition).NoteMissed());
        ForgetGone();
        Begin(stopping);
        return Task.CompletedTask;
    }

    protected override void LogFailure(Exception exception) => EventualHostLog.RoundFailed(Logger, exception);

    /// <summary>
    /// A node that was away may have missed writes, and hints for it may be lost: compares the replicas that it shares.
    /// A replica that was never used stays closed. It has nothing to give, and a partner that has keys opens it.
    /// </summary>
    private void RequestForArrivals()
    {
        if (partitions.Snapshot is null)
            return;
        var now = nodes.Health.Up.ToHashSet(StringComparer.Ordinal);
        var arrived = now.Except(_seen).ToHashSet(StringComparer.Ordinal);
        _seen = now;
        if (arrived.Count == 0)
            return;
        foreach (var partition in partitions.Own.Where(partition => partition.Range.Nodes.Any(arrived.Contains)))
        {
            if (!host.IsUnused(partition.Range.Id))
                ScheduleOf(partition.Range.Id).Request();
        }
    }

    /// <summary>
    /// Forgets deleted partitions. If this view is too old to know a partition, the way to it is made again.
    /// </summary>
    private void ForgetGone()
    {
        if (partitions.Snapshot is not { } snapshot)
            return;
        foreach (
            var partition in _schedules.Keys.Where(partition =>
                snapshot.FindRange(partition) is null && host.IdOf(partition) is null
            )
        )
            _schedules.TryRemove(partition, out _);
        if (ReferenceEquals(snapshot, _swept))
            return;
        _swept = snapshot;
        transport.ForgetAll(partition => snapshot.FindRange(partition) is null);
    }

    private void Begin(CancellationToken stopping)
    {
        foreach (var partition in partitions.Own)
        {
            if (
                Volatile.Read(ref RunningLike(partition))
                >= (partition.Configuration.Regions is null ? MaxAtOnce : MaxMultiRegionAtOnce)
            )
                continue;
            var schedule = ScheduleOf(partition.Range.Id);
            if (partition.Range.On(nodes.Self) is null)
                schedule.RequestNewcomer(
                    partition.On(nodes.Self)!.Id,
                    isIdle: host.FindOpen(partition.Range.Id) is null,
                    Time
                );
            var isAwaited =
                partition.MustCompareStayer
                && host.FindSlot(partition.Range.Id)?.ComparedUnder != partition.Configuration.Version;
            var leadsRounds = tombstones.LeadsRounds(partition);
            if (!schedule.TryBegin(host.FindOpen(partition.Range.Id), isAwaited, leadsRounds, options, Time))
                continue;
            Interlocked.Increment(ref RunningLike(partition));
            _ = nodes.Scheduler.RunAsync(() => RepairAsync(partition, schedule, stopping));
        }
    }

    private async Task RepairAsync(EventualPartition partition, RepairSchedule schedule, CancellationToken stopping)
    {
        try
        {
            var isDone = await CompareAsync(partition, schedule, stopping);
            schedule.End(
                isDone,
                isDone || !IsWhole(partition) ? PauseWhileAway : PauseAfterFailure,
                again: !isDone && IsWhole(partition),
                Time
            );
            if (isDone && IsWhole(partition))
                await tombstones.CollectIfDueAsync(partition, schedule, stopping);
        }
        catch (Exception exception)
        {
            schedule.End(isDone: false, PauseAfterFailure, again: true, Time);
            if (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
                ReportFailure(exception);
        }
        finally
        {
            schedule.Leave();
            Interlocked.Decrement(ref RunningLike(partition));
        }
    }

    private async Task<bool> CompareAsync(
        EventualPartition partition,
        RepairSchedule schedule,
        CancellationToken stopping
    )
    {
        var (id, own) = (partition.Range.Id, partition.On(nodes.Self)!);
        if ((host.FindOpen(id) ?? await host.FindAsync(id, own.Id)) is not { } replica || replica.Id != own.Id)
            return false;

        // With runs this would read all of them, and the scrub does that.
        if (!replica.HasRuns && schedule.MayVerify(VerifyInterval, Time) && !replica.VerifyTree())
        {
            // A comparison would overlook differences. Opening the replica again makes the tree from its states.
            EventualHostLog.TreeWrong(Logger, id);
            await host.UnloadAsync(id, stopping);
            return false;
        }

        var before = replica.GetFigures();
        var repair = new PartitionRepair(replica, transport, options, Time)
        {
            LeaversMayStayBehind = true,
            WaitsForRepairs = true,
        };
        var report = await repair.RunAsync(partition.Compared, stopping);
        instruments.Compared(report);
        EventualHostLog.Compared(
            Logger,
            id,
            report.Differing,
            report.Fetched,
            report.Sent,
            report.TreeBytes,
            report.StateBytes,
            report.Problem
        );
        if (!report.IsComplete)
            return false;
        schedule.Agreed(before.LastLsn);
        host.FindSlot(id)?.LastAgreement = repair.LastAgreement;
        host.FindSlot(id)?.ComparedUnder = partition.Configuration.Version;
        if (before.Standing.NeedsRepair && !replica.Standing.NeedsRepair)
            EventualHostLog.Repaired(Logger, id, replica.Id);
        return true;
    }

    private ref int RunningLike(EventualPartition partition) =>
        ref partition.Configuration.Regions is null ? ref _running : ref _runningMultiRegion;

    private bool IsWhole(EventualPartition partition) =>
        partition.Compared.All.All(replica => nodes.IsUp(replica.Node));

    private RepairSchedule ScheduleOf(RangeId partition) => _schedules.GetOrAdd(partition, _ => new RepairSchedule());
}
