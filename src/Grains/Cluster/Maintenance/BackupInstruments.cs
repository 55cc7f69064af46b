using System.Diagnostics.Metrics;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Backups;

namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Metrics of the cluster's backups. They come from the catalog, so all nodes agree, also after a restart.
/// </summary>
internal sealed class BackupInstruments(NodeOptions node, CatalogCache catalog, IBackups backups) : NodeMeter(node)
{
    private readonly NodeOptions _node = node;

    protected override void Observe(LivingGauges meter)
    {
        meter.CreateObservableGauge(
            "graindb.backup.last_success",
            LastSuccess,
            "s",
            "Unix time at which the last backup of the cluster succeeded. Before the first it is 0 with "
                + "--backups or a schedule in the cluster, and otherwise absent."
        );
        meter.CreateObservableGauge(
            "graindb.backup.failures",
            Failures,
            "{backup}",
            "Backups of the cluster that failed or were cancelled since the last success. It counts up to "
                + "21. A request that is refused does not count."
        );
        meter.CreateObservableGauge(
            "graindb.backup.last_failure",
            LastFailure,
            description: "1 for the `cause` for which the last backup failed: `store`, `keyspace`, "
                + "`node`, `cancelled` or `other`."
        );
        meter.CreateObservableGauge(
            "graindb.backup.interval",
            Interval,
            "s",
            "Time between scheduled backups; 0 without a schedule."
        );
        meter.CreateObservableGauge(
            "graindb.backup.restorable_from",
            RestorableFrom,
            "s",
            "Unix time of the oldest moment that the scheduled backups restore. It is absent if there is none."
        );
        meter.CreateObservableGauge(
            "graindb.backup.at_risk",
            AtRisk,
            description: "1 for each `reason` that holds: `missing` for a day after backups have "
                + "vanished from the store, `shorter_keep` while a shorter BackupKeep waits, and "
                + "`second_writer` while a copy of the cluster saves into the same store."
        );
    }

    private IEnumerable<Measurement<long>> RestorableFrom() =>
        backups.GetStatus()?.RestorableFrom is { } from ? [new(from.ToUnixTimeSeconds())] : [];

    private IEnumerable<Measurement<int>> AtRisk()
    {
        var status = backups.GetStatus() ?? new();
        yield return Of("missing", status.MissingBackups > 0);
        yield return Of("shorter_keep", status.ShorterKeep is not null);
        yield return Of("second_writer", status.HasSecondWriter);

        static Measurement<int> Of(string reason, bool holds) =>
            new(holds ? 1 : 0, new KeyValuePair<string, object?>("reason", reason));
    }

    private IEnumerable<Measurement<long>> LastSuccess()
    {
        if (catalog.Current is not { } snapshot)
            yield break;
        var end = BackupHistory.LastSuccess(snapshot.BackupJobs)?.Job.EndedAt;
        if (end is not null || _node.BackupDirectory is not null || ScheduleSettings.EveryOf(snapshot) is not null)
            yield return new(end?.ToUnixTimeSeconds() ?? 0);
    }

    private IEnumerable<Measurement<int>> LastFailure()
    {
        var last = BackupHistory.LastFailure(catalog.Current?.BackupJobs ?? [])?.Cause;
        foreach (var cause in Enum.GetValues<BackupFailureCause>())
            yield return new(
                cause == last ? 1 : 0,
                new KeyValuePair<string, object?>("cause", $"{cause}".ToLowerInvariant())
            );
    }

    private IEnumerable<Measurement<double>> Interval() =>
        catalog.Current is { } snapshot ? [new(ScheduleSettings.EveryOf(snapshot)?.TotalSeconds ?? 0)] : [];

    private IEnumerable<Measurement<int>> Failures() =>
        catalog.Current is { } snapshot ? [new(BackupHistory.FailuresSinceSuccess(snapshot.BackupJobs))] : [];
}
