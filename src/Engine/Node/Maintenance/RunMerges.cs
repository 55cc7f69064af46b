using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>Lends the merges of <see cref="RunStorage"/> a thread, and holds it to the rate of checkpoints.</summary>
internal sealed class RunMerges(
    RunStorage runs,
    NodeReplicas replicas,
    IStorageSettings options,
    IScheduler scheduler,
    TimeProvider time,
    ILogger<RunMerges> logger
) : BackgroundLoop(time, logger)
{
    private CheckpointRate Rate => field ??= CheckpointRate.Of(replicas, options, Time);

    protected override TimeSpan Period => options.MaintenanceInterval;

    protected override Task RoundAsync(CancellationToken stopping) =>
        runs.Owners.Any(owner => owner.Stack is not null || owner.RunFiles!.HasFiles)
            ? scheduler.RunLongAsync(() => Merge(stopping))
            : Task.CompletedTask;

    private void Merge(CancellationToken stopping)
    {
        while (runs.Merge(() => new(() => Rate.BytesPerSecond, stopping.WaitHandle.WaitOne, Time), stopping))
            stopping.ThrowIfCancellationRequested();
    }
}
