using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Replaces replicas that this node has lost or has set aside: (1) the node's manifest lists a replica of a new
/// incarnation; (2) the partition's row names it, under the next version of the configuration. It joins, is compared
/// with all others, and then counts for reads. After a crash between (1) and (2) the next attempt uses the listed
/// replica. Only the node itself does this, so a row and a manifest that differ always mean that it is not finished.
/// <para>
/// An earlier data directory may come back with replicas that were replaced meanwhile. They may have the only copy of a
/// write, so they first leave as after a move (<see cref="EventualDeparture"/>).
/// </para>
/// </summary>
internal sealed class EventualReplacement(
    INodes nodes,
    NodeStorage storage,
    EventualPartitions partitions,
    ICatalog catalog,
    AntiEntropy antiEntropy,
    ILogger<EventualReplacement> logger
) : IJob
{
    /// <summary>Replicas replaced by one change of the catalog.</summary>
    private const int MaxPerChange = 64;

    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot) =>
        partitions.Own.Any(IsLost) ? [new("lost", ReplaceAsync, why => EventualHostLog.NotReplaced(logger, why))] : [];

    /// <summary>The rows that put a replica in the place of its node's, under the next configuration.</summary>
    public static IEnumerable<MetaChange> RowsNaming(ReplicaDescriptor own, RangeDescriptor range, MoveRow? move)
    {
        range = range with { Generation = range.Generation + 1, Replicas = WithOwn(range.Replicas) };
        yield return MetaChange.Put(MetaRows.RangeKey(range.Id), range);
        var incoming = move?.Incoming is { } before ? WithOwn(before) : null;
        if (move is not null)
            yield return MetaChange.Put(MetaRows.MoveKey(range.Id), move with { Incoming = incoming });

        ReplicaDescriptor[] WithOwn(ReplicaDescriptor[] replicas) =>
            [.. replicas.Select(other => other.Node == own.Node ? own : other)];
    }

    private async Task ReplaceAsync(CancellationToken stopping)
    {
        var snapshot = await catalog.RefreshAsync(stopping);
        var lost = partitions.Own.Where(IsLost).Take(MaxPerChange).ToList();
        var rows = new List<MetaChange>();
        foreach (var partition in lost)
            rows.AddRange(
                FindOutdated(partition) is { } outdated && !EventualFaults.ReplaceOutdated
                    ? [snapshot.Leave(partition.Range, outdated)]
                    : Replace(snapshot, partition)
            );
        try
        {
            if (rows.Count > 0 && ReferenceEquals(snapshot, catalog.Current))
                await catalog.TryWriteAsync(snapshot, rows, stopping);
        }
        finally
        {
            // Also after a write without an answer. A new replica would stay empty until somebody needs it.
            lost.ForEach(partition => antiEntropy.Request(partition.Range.Id));
        }
    }

    /// <summary>This node's replica of a partition, if it has data and the partition's row names another.</summary>
    private ReplicaDescriptor? FindOutdated(EventualPartition partition) =>
        storage.FindReplica(partition.Range.Id) is { IsOpened: true } listed
        && listed.Id != partition.On(nodes.Self)!.Id
            ? new ReplicaDescriptor(nodes.Self, listed.Id)
            : null;

    private bool IsLost(EventualPartition partition)
    {
        // One that left is deleted first (EventualDeparture): it must not be taken for the new one.
        var wanted = partition.On(nodes.Self)!.Id;
        var hasLeft = (catalog.Current?.FindMove(partition.Range.Id)?.Leaving ?? []).Any(left =>
            left.Id == storage.FindReplica(partition.Range.Id)?.Id
        );
        return !hasLeft && storage.FindReplica(partition.Range.Id)?.Id != wanted;
    }

    private IEnumerable<MetaChange> Replace(CatalogSnapshot snapshot, EventualPartition partition)
    {
        var (range, old) = (partition.Range, partition.On(nodes.Self)!);
        if (EventualFaults.ReplaceOutdated && FindOutdated(partition) is { } outdated)
            storage.DeleteReplica(range.Id, outdated.Id);
        var fresh = new ReplicaDescriptor(
            nodes.Self,
            storage.FindReplica(range.Id) is { IsOpened: false } unused ? unused.Id : nodes.NewId()
        );
        var planned = new PlannedReplica(range.Id, fresh.Id, RangeConfiguration.Unknown)
        {
            Conflict = partition.Keyspace.Conflict,
        };
        if (storage.CreateReplicas(new ReplicaCreation(storage.Identity.Incarnation, [planned])) is { } refused)
            throw new InvalidOperationException(refused.Detail);
        if (range.Replicas.Contains(old)) // else the partition moves here, and the old id only held its place
            EventualHostLog.Replacing(logger, range.Id, old.Id, fresh.Id);
        return RowsNaming(fresh, range, snapshot.FindMove(range.Id));
    }
}
