using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Moves;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Writes a checkpoint of each log that has grown or has <see cref="SplitLeftovers"/>, one at a time and at a limited
/// rate. Separate from <see cref="RangeMaintenance"/>, which must not wait for checkpoints.
/// </summary>
internal sealed class DueCheckpoints(
    NodeReplicas replicas,
    CatalogCache catalog,
    IStorageSettings options,
    TimeProvider time,
    ILogger<DueCheckpoints> logger
) : BackgroundLoop(time, logger)
{
    private CheckpointRate Rate => field ??= CheckpointRate.Of(replicas, options, Time);

    protected override TimeSpan Period => options.MaintenanceInterval;

    protected override Task RoundAsync(CancellationToken stopping) => WriteAsync(() => Rate.BytesPerSecond, stopping);

    protected override void LogFailure(Exception exception) => RangeMaintenanceLog.RoundFailed(Logger, exception);

    private async Task WriteAsync(Func<long> bytesPerSecond, CancellationToken stopping)
    {
        foreach (var slot in replicas.Open)
        {
            if (
                !stopping.IsCancellationRequested
                && slot is { Logged: { } replica, Checkpoints: { } checkpoints }
                && IsDue(replica)
            )
                await checkpoints.WhenDueAsync(bytesPerSecond, stopping);
        }
    }

    private bool IsDue(ILoggedReplica replica) =>
        replica.ShouldCheckpoint()
        || (
            replica is RangeReplica strong
            && SplitLeftovers.WouldBeCopied(catalog.Current, strong)
            && strong.UnfinishedSplit is null
        );
}
