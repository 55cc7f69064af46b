using System.Diagnostics.Metrics;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;

namespace GrainDb.Grains.Backups;

/// <summary>
/// Metrics of the cluster's backups. They come from the catalog, so all nodes agree, also after a restart.
/// </summary>
internal sealed class BackupInstruments(NodeOptions node, CatalogCache meta) : NodeMeter(node)
{
    private readonly NodeOptions _node = node;

    protected override void Observe(Meter meter)
    {
        meter.CreateObservableGauge(
            "graindb.backup.last_success",
            LastSuccess,
            "s",
            "Unix time at which the last backup of the cluster succeeded; 0 before the first."
        );
        meter.CreateObservableGauge(
            "graindb.backup.failures",
            Failures,
            "{backup}",
            "Backups that failed since the last success."
        );
    }

    private IEnumerable<Measurement<long>> LastSuccess()
    {
        if (meta.Current is not { } snapshot)
            yield break;
        var end = BackupHistory.LastSuccess(snapshot.BackupJobs)?.Job.EndedAt;
        if (end is not null || _node.BackupDirectory is not null)
            yield return new(end?.ToUnixTimeSeconds() ?? 0);
    }

    private IEnumerable<Measurement<int>> Failures() =>
        meta.Current is { } snapshot ? [new(BackupHistory.FailuresSinceSuccess(snapshot.BackupJobs))] : [];
}
