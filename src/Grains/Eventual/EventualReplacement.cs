using GrainDb.Engine.Catalog;
using GrainDb.Engine.Hosting;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Hosting;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Eventual;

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
    NodeOptions node,
    NodeStorage storage,
    EventualPartitions partitions,
    CatalogCache meta,
    TimeProvider time,
    ILogger<EventualReplacement> logger
)
{
    /// <summary>Replicas replaced by one change of the catalog.</summary>
    private const int MaxAtOnce = 64;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private long? _looked;

    /// <summary>
    /// Why the last attempt failed. The log has each reason once, because a region may be cut off from the catalog
    /// for hours.
    /// </summary>
    private string? _problem;

    /// <param name="compare">Has a new replica compared. Otherwise it would stay empty until somebody needs it.</param>
    /// <param name="cancellationToken">The node stops.</param>
    public async Task ReplaceLostAsync(Action<RangeId> compare, CancellationToken cancellationToken)
    {
        if (_looked is { } last && time.GetElapsedTime(last) < Interval)
            return;
        _looked = time.GetTimestamp();
        if (partitions.Own.Where(IsLost).Select(partition => partition.Range.Id).ToList() is not [_, ..] lost)
            return;
        try
        {
            await ReplaceAllAsync(cancellationToken);
            _problem = null;
        }
        catch (Exception exception) when (exception is GrainDbException or IOException or InvalidOperationException)
        {
            if (_problem != exception.Message)
                EventualHostLog.NotReplaced(logger, exception.Message);
            _problem = exception.Message;
        }

        lost.ForEach(compare);
    }

    private async Task ReplaceAllAsync(CancellationToken cancellationToken)
    {
        var snapshot = await meta.RefreshAsync(cancellationToken);
        var rows = new List<MetaChange>();
        foreach (var partition in partitions.Own.Where(IsLost).Take(MaxAtOnce).ToList())
            rows.AddRange(
                FindOutdated(partition) is { } outdated
                    ? [snapshot.Leave(partition.Range, outdated)]
                    : Replace(snapshot, partition)
            );

        if (rows.Count > 0 && ReferenceEquals(snapshot, meta.Current))
            await meta.TryChangeAsync(snapshot, snapshot.Catalog, rows, cancellationToken);
    }

    /// <summary>This node's replica of a partition, if it has data and the partition's row names another.</summary>
    private ReplicaDescriptor? FindOutdated(EventualPartition partition) =>
        storage.FindReplica(partition.Range.Id) is { IsOpened: true } listed && listed.Id != partition.On(node.Name)!.Id
            ? new ReplicaDescriptor(node.Name, listed.Id)
            : null;

    private bool IsLost(EventualPartition partition)
    {
        // One that left is deleted first (EventualDeparture): it must not be taken for the new one.
        var wanted = partition.On(node.Name)!.Id;
        var hasLeft = (meta.Current?.FindMove(partition.Range.Id)?.Leaving ?? []).Any(left =>
            left.Id == storage.FindReplica(partition.Range.Id)?.Id
        );
        return !hasLeft && storage.FindReplica(partition.Range.Id)?.Id != wanted;
    }

    private IEnumerable<MetaChange> Replace(CatalogSnapshot snapshot, EventualPartition partition)
    {
        var (range, old) = (partition.Range, partition.On(node.Name)!);
        var fresh = new ReplicaDescriptor(
            node.Name,
            storage.FindReplica(range.Id) is { IsOpened: false } unused ? unused.Id : Guid.NewGuid()
        );
        var planned = new PlannedReplica(range.Id, fresh.Id, RangeConfiguration.Unknown)
        {
            Conflict = partition.Keyspace.Conflict,
        };
        if (storage.CreateReplicas(new ReplicaCreation(storage.Identity.Incarnation, [planned])) is { } refused)
            throw new InvalidOperationException(refused.Detail);
        if (range.Replicas.Contains(old)) // else the partition moves here, and the old id only held its place
            EventualHostLog.Replacing(logger, range.Id, old.Id, fresh.Id);
        ReplicaDescriptor[] WithFresh(ReplicaDescriptor[] replicas) =>
            [.. replicas.Select(replica => replica == old ? fresh : replica)];
        var changed = MetaChange.Put(
            MetaRows.RangeKey(range.Id),
            range with
            {
                Generation = range.Generation + 1,
                Replicas = WithFresh(range.Replicas),
            }
        );
        return snapshot.FindMove(range.Id) is { Incoming: { } incoming } move
            ? [changed, MetaChange.Put(MetaRows.MoveKey(range.Id), move with { Incoming = WithFresh(incoming) })]
            : [changed];
    }
}
