using System.Diagnostics.Metrics;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Partitions;

/// <summary>Delivers this node's hints to replicas on live nodes, drops old hints, and keeps the log short.</summary>
internal sealed class HintDelivery(
    NodeHints hints,
    EventualTransport transport,
    EventualPartitions partitions,
    EventualInstruments instruments,
    ICatalog catalog,
    INodes nodes,
    EventualOptions options,
    TimeProvider time,
    ILogger<HintDelivery> logger
) : BackgroundLoop(time, logger)
{
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AgeingInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ReopenInterval = TimeSpan.FromSeconds(30);

    /// <summary>Pause after a target did not take its hints.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    private readonly Dictionary<Guid, long> _notBefore = [];
    private long _aged = time.GetTimestamp();
    private long _opened = time.GetTimestamp();

    protected override TimeSpan Period => Round;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        try
        {
            await DeliverAsync(stopping);
        }
        catch (UnknownPartitionException)
        {
            await catalog.RefreshAsync(stopping).Quietly();
        }
    }

    protected override Meter CreateMeter() => instruments.CreateMeter();

    protected override void LogFailure(Exception exception) => EventualHostLog.DeliveryFailed(Logger, exception);

    private async Task DeliverAsync(CancellationToken stopping)
    {
        if (hints.Store is not { } store)
        {
            if (IsTime(ref _opened, ReopenInterval))
                await hints.TryOpenAsync();
            return;
        }

        if (IsTime(ref _aged, AgeingInterval) && await store.AgeAsync() is > 0 and var expired)
            EventualHostLog.HintsExpired(Logger, expired);
        if (catalog.Current is { } snapshot)
            await HandOffAsync(store, snapshot, stopping);

        // These come last, because on a full disk they may fit only when the hints are delivered.
        hints.NoteInManifest();
        if (store.ShouldCheckpoint())
            store.Checkpoint(stopping);
    }

    private async Task HandOffAsync(HintStore store, CatalogSnapshot snapshot, CancellationToken stopping)
    {
        // Hints for a node that will not come back go to those that took its place.
        var handoff = new Handoff(store, transport, ConfigurationOf, options, Time);
        foreach (var target in store.Targets.Where(target => nodes.IsUp(target.Node) || snapshot.IsGone(target.Node)))
        {
            if (_notBefore.TryGetValue(target.Id, out var notBefore) && Time.GetTimestamp() < notBefore)
                continue;
            var report = await handoff.RunAsync(target, stopping);
            instruments.Delivered(report);
            if (report.IsComplete || report.Delivered + report.Voided > 0)
                EventualHostLog.Delivered(
                    Logger,
                    report.Delivered,
                    target.ToString(),
                    report.Voided,
                    report.IsComplete
                );
            _notBefore.Remove(target.Id);
            if (!report.IsComplete)
                _notBefore[target.Id] = Time.GetTimestamp() + (long)(Pause.TotalSeconds * Time.TimestampFrequency);
        }
    }

    /// <summary>Only the catalog tells that a partition was deleted; this node may not know a new one yet.</summary>
    private PartitionConfiguration? ConfigurationOf(RangeId partition)
    {
        if (partitions.Find(partition) is { } found)
            return found.Configuration;
        return
            catalog.Current is { } snapshot
            && partition.Value < snapshot.Catalog.NextRangeId
            && snapshot.FindRange(partition) is null
            ? null
            : throw new UnknownPartitionException();
    }

    private bool IsTime(ref long last, TimeSpan interval)
    {
        if (Time.GetElapsedTime(last) < interval)
            return false;
        last = Time.GetTimestamp();
        return true;
    }

    /// <summary>The view of the catalog is outdated.</summary>
    private sealed class UnknownPartitionException : Exception;
}
