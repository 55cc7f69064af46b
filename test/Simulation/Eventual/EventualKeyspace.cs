using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Eventual;

/// <summary>The eventual keyspace of a run, as somebody who sees everything finds it.</summary>
internal sealed class EventualKeyspace(SimulatedCluster cluster)
{
    public const string Name = "eventual";

    public IReadOnlyList<RangeDescriptor> Partitions => cluster.Catalog.FindKeyspace(Name)!.Ranges;

    /// <summary>Whether every replica that the newest rows name is in memory, and counts for reads.</summary>
    public bool IsWhole =>
        Partitions.SelectMany(ReplicasOf).All(replica => replica?.Standing is { NeedsRepair: false, IsJoined: true });

    public bool IsMoving =>
        cluster.Catalog.Moves.Any(move => move is not { IsReached: true, Leaving: null or [] }) || HasLeavingRegions;

    /// <summary>Whether a partition still has replicas in a region that the keyspace does not name.</summary>
    private bool HasLeavingRegions =>
        Partitions.Any(row => row.Nodes.Any(node => PartitionCopies.IsGivenUp(cluster.Catalog, row, node)));

    /// <summary>Whether all replicas are equal, and nothing is left to do.</summary>
    public bool IsAtRest =>
        IsWhole
        && !IsMoving
        && cluster.Machines.All(node => node is { IsUp: true, Program.Node.Partitions.Hints.Store.Count: 0 })
        && Partitions.All(row => ReplicasOf(row).DistinctBy(replica => replica!.GetFigures().Root).Count() == 1);

    /// <summary>Creates it with three replicas in each region, from a place among the region's nodes on.</summary>
    public void Create(int firstPlace)
    {
        var profile = cluster.Profile.Eventual!;
        var keyspace = new KeyspaceDescriptor
        {
            Name = Name,
            Family = KeyspaceFamily.Eventual,
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = profile.Partitions,
            ReplicationFactor = 3,
            Conflict = profile.Policy,
            Sloppy = profile.Sloppy,
            Regions = profile.Regions == 1 ? null : new() { Copies = [.. cluster.Profile.Regions.Distinct()] },
        };
        var starts = Enumerable
            .Range(0, profile.Partitions)
            .Select(number =>
                number == 0 ? [] : new byte[] { (byte)(256 * number / profile.Partitions), 0, 0, 0, 0, 0, 0, 0 }
            );
        new PlacedKeyspace(keyspace, [.. starts], PlacesOf).CreateIn(cluster);
        cluster.RefreshViews();
        cluster.Expect(cluster.Until(() => Wake() && IsWhole, SimulatedCluster.EndsWithin), "the replicas do not open");

        IEnumerable<int> PlacesOf(int partition) =>
            from region in Enumerable.Range(0, profile.Regions)
            from place in Enumerable.Range(firstPlace + partition, 3)
            select (region * profile.NodesPerRegion) + (place % profile.NodesPerRegion);
    }

    public RangeDescriptor PartitionOf(string key)
    {
        var map = cluster.Catalog.FindKeyspace(Name)!;
        return map.Find(map.RoutingKeyOf(Encoding.UTF8.GetBytes(key)).Span);
    }

    /// <summary>The old and the new replicas; null for one that is not in memory.</summary>
    public IEnumerable<EventualReplica?> ReplicasOf(RangeDescriptor row) =>
        from replica in row.Replicas.Union(cluster.Catalog.FindMove(row.Id)?.Incoming ?? [])
        let open = cluster[replica.Node].Node.Replicas.Eventual.FindOpen(row.Id)
        select cluster.MachineOf(replica.Node).IsUp && open?.Id == replica.Id ? open : null;

    /// <summary>Has idle replicas opened, as a request would. Returns whether none was idle.</summary>
    public bool Wake()
    {
        var idle = Partitions.Where(row => ReplicasOf(row).Contains(null)).ToList();
        foreach (var (id, replica) in idle.SelectMany(row => row.Replicas, (row, replica) => (row.Id, replica)))
            cluster.Begin(cluster[replica.Node], node => node.Node.Replicas.Eventual.OpenAsync(id, replica.Id));
        return idle.Count == 0;
    }

    public static DottedSet StateOf(EventualReplica replica, RangeDescriptor row, byte[] key) =>
        replica.Read(new(replica.Id, row.Generation, key)).State is { IsEmpty: false } state
            ? DottedSetCodec.Decode(state)
            : DottedSet.Empty;

    public override string ToString() =>
        string.Join(
            "\n  ",
            [
                cluster.FindWork(),
                .. Partitions.SelectMany(ReplicasOf, (row, each) =>
                    $"{row.Id}: {each?.Standing} {each?.GetFigures().Root:x}"
                ),
                .. cluster.Running.Select(node => $"{node.Name}: {node.Node.Partitions.Hints.Store?.Count} hints"),
            ]
        );
}
