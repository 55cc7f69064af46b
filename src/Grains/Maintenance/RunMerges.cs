using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Runs;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Grains.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Maintenance;

/// <summary>Lends <see cref="RunStorage.Merge"/> a thread, and holds it to the rate of checkpoints.</summary>
internal sealed class RunMerges(
    NodeStorage storage,
    NodeReplicas replicas,
    CatalogCache meta,
    StorageOptions options,
    TimeProvider time,
    ILogger<RunMerges> logger
) : BackgroundLoop(time, logger)
{
    private CheckpointRate Rate => field ??= CheckpointRate.Of(replicas, options, Time);

    protected override TimeSpan Period => options.MaintenanceInterval;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        storage.Runs.MayAmendCheckpoints = meta.Current?.AllNodesKnow(NodeRow.FormatOf040) ?? false;
        return storage.Runs.Owners.Any(owner => owner.Stack is not null || owner.RunFiles!.HasFiles)
            ? Task.Factory.StartNew(
                () => Merge(stopping),
                stopping,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            )
            : Task.CompletedTask;
    }

    private void Merge(CancellationToken stopping)
    {
        while (storage.Runs.Merge(() => new(() => Rate.BytesPerSecond, stopping.WaitHandle.WaitOne, Time), stopping))
            stopping.ThrowIfCancellationRequested();
    }
}
