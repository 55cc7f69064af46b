using GrainDb.Engine.Eventual;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Grains.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Eventual;

/// <summary>
/// Sets eventual replicas with a damaged run aside, after their <see cref="Salvage"/>.
/// <see cref="EventualReplacement"/> does the rest.
/// </summary>
internal sealed class DamagedPartitions(
    EventualHost host,
    EventualPartitions partitions,
    EventualTransport transport,
    EventualOptions options,
    StorageOptions storage,
    NodeStorage files,
    TimeProvider time,
    ILogger<DamagedPartitions> logger
) : BackgroundLoop(time, logger)
{
    protected override TimeSpan Period => storage.MaintenanceInterval;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        foreach (var slot in host.Open)
        {
            if (
                slot is { Replica: { HasDamagedRun: true } replica, Broken: null }
                && partitions.Find(slot.Range) is { } partition
                && await new Salvage(replica, transport, partition.Configuration, options).RunAsync(stopping)
                && slot.Replica == replica
            )
            {
                NodeStorageLog.DamagedSetAside(Logger, slot.Range, files.AsidePathOf(slot.Range, replica.Id));
                await host.SetAsideAsync(slot.Range, replica.Id);
            }
        }
    }
}
