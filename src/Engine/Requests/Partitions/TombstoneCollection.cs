using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Time;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Partitions;

/// <summary>Decides when this node leads a <see cref="TombstoneRound"/>. A partition's first replica does.</summary>
internal sealed class TombstoneCollection(
    INodes nodes,
    EventualHost host,
    EventualPartitions partitions,
    EventualTransport transport,
    EventualInstruments instruments,
    EventualOptions options,
    HybridLogicalClock clock,
    TimeProvider time,
    ILogger logger
)
{
    public bool LeadsRounds(EventualPartition partition) => partition.Range.Replicas[0].Node == nodes.Self;

    /// <summary>Call it after a complete comparison, while all nodes of the partition are up.</summary>
    public async Task CollectIfDueAsync(
        EventualPartition partition,
        RepairSchedule schedule,
        CancellationToken stopping
    )
    {
        var notAfter = clock.Now().Add(-options.TombstoneAge);
        if (
            !LeadsRounds(partition)
            || AwaitsHandOver(partition)
            || host.FindOpen(partition.Range.Id) is not { } replica
            || !schedule.MayRound(options, time)
            || !await replica.FetchAsync(() => replica.HasForgettable(notAfter))
        )
            return;
        IReadOnlyList<string> keepers = partition.Keyspace.Sloppy
            ? [.. partitions.Snapshot!.Members.Select(row => row.Name)]
            : [];
        var round = new TombstoneRound(
            replica,
            transport,
            new PartitionRepair(replica, transport, options, time),
            partition.Configuration,
            nodes.NewId()
        );
        var result = await round.RunAsync(notAfter, keepers, stopping);
        if (round.Problem is { } problem)
            EventualHostLog.NotForgotten(logger, partition.Range.Id, problem);
        if (result is not { } forgotten || (forgotten == 0 && round.Problem is not null))
            return;
        instruments.Forgot(forgotten);
        EventualHostLog.Forgotten(logger, partition.Range.Id, forgotten);
    }

    private bool AwaitsHandOver(EventualPartition partition) =>
        EventualPartitions.AwaitsHandOver(partitions.Snapshot!, partition.Range, nodes.IsUp)
        && !EventualFaults.ForgetBeforeHandOver;
}
