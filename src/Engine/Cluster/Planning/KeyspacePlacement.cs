using System.Collections.Frozen;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Records;
using GrainDb.Engine.Ring;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Planning;

/// <summary>
/// Which nodes get the ranges of a new keyspace. Live nodes come first, as if the ring had no others; where there are
/// fewer of them than replicas, nodes that are down take the places that are left, in the order of the ring, and get
/// their replicas when they are back. Pure.
/// </summary>
internal static class KeyspacePlacement
{
    /// <summary>
    /// Replicas that a range must have at once: a strong one is led by a majority, an eventual one is of use with any.
    /// </summary>
    public static int RequiredReplicas(KeyspaceFamily family, int replicationFactor) =>
        family == KeyspaceFamily.Eventual ? 1 : (replicationFactor / 2) + 1;

    /// <summary>The ranges of a keyspace that is to be created, with fresh replicas.</summary>
    /// <param name="snapshot">What is. The ranges get its next ids.</param>
    /// <param name="keyspace">The keyspace, with its number of replicas.</param>
    /// <param name="region">Its region, if it names none.</param>
    /// <param name="starts">The first routing key of each range.</param>
    /// <param name="down">Nodes that are down.</param>
    /// <param name="newId">Draws the id of a replica.</param>
    public static RangeDescriptor[] Place(
        CatalogSnapshot snapshot,
        KeyspaceDescriptor keyspace,
        string region,
        byte[][] starts,
        IReadOnlySet<string> down,
        Func<Guid> newId
    )
    {
        var wishes = starts
            .Select(
                (start, index) =>
                    new RuledRange(
                        new RingRange(
                            new RangeId(snapshot.Catalog.NextRangeId + index),
                            RingRange.TokenOf(keyspace.Name, keyspace.Partitioning, start),
                            []
                        ),
                        keyspace.Regions?.RuleFor(start) ?? new HomeRule("", region)
                    )
            )
            .ToArray();
        var rings = new RegionRings(snapshot, snapshot.Nodes, lost: FrozenSet<string>.Empty);
        var placed = RegionPlacement.Place(rings, keyspace, wishes, (ring, ranges, replicas) =>
            Assign(ring, ranges, replicas, name => !down.Contains(name))
        );
        return
        [
            .. starts.Select(
                (start, index) =>
                    new RangeDescriptor(
                        wishes[index].Range.Id,
                        keyspace.Name,
                        start,
                        index + 1 < starts.Length ? starts[index + 1] : null,
                        Generation: 1,
                        [.. placed[index].Join().Select(name => new ReplicaDescriptor(name, newId()))]
                    )
            ),
        ];
    }

    /// <summary>The first routing keys of the ranges that a configuration asks for.</summary>
    public static byte[][] Starts(KeyspaceDescriptor keyspace) =>
        keyspace.Partitioning == KeyspacePartitioning.Hash
            ?
            [
                .. Enumerable
                    .Range(0, keyspace.Partitions)
                    .Select(index => RoutingKey.PartitionStart(index, keyspace.Partitions)),
            ]
            : WithCuts(
                keyspace,
                [
                    [],
                    .. keyspace.SplitKeys,
                ]
            );

    /// <summary>Adds the keys at which the keyspace's rules begin and end.</summary>
    public static byte[][] WithCuts(KeyspaceDescriptor keyspace, byte[][] starts) =>
        [.. new SortedSet<byte[]>(starts.Concat(RuleCuts.Of(keyspace.Regions)), RuleCuts.KeyOrder)];

    /// <summary>A range of which too few nodes are up to serve it; null if there is none.</summary>
    public static RangeDescriptor? FindStarved(
        KeyspaceFamily family,
        IEnumerable<RangeDescriptor> ranges,
        IReadOnlySet<string> down
    ) =>
        ranges.FirstOrDefault(range =>
            range.Nodes.Count(name => !down.Contains(name)) < RequiredReplicas(family, range.Replicas.Length)
        );

    /// <summary>The nodes of each range, first choice first, in the order of <paramref name="ranges"/>.</summary>
    /// <param name="ring">The region's ring, with the nodes that are down.</param>
    /// <param name="ranges">The ranges of the keyspace.</param>
    /// <param name="replicationFactor">Replicas of each; not more than the ring has nodes.</param>
    /// <param name="isLive">Whether a node is up.</param>
    public static IReadOnlyList<IReadOnlyList<string>> Assign(
        HashRing ring,
        IReadOnlyList<RingRange> ranges,
        int replicationFactor,
        Func<string, bool> isLive
    )
    {
        var live = ring.Nodes.Where(node => isLive(node.Name)).ToList();
        var upRing = live.Count == ring.Nodes.Count ? ring : new HashRing(ring.Version, live, ring.VirtualNodesPerUnit);
        var placed = RangePlacement.Assign(upRing, ranges, replicationFactor);
        if (live.Count >= replicationFactor)
            return [.. placed.Select(range => range.Replicas)];
        return
        [
            .. placed.Zip(ranges, (range, wish) =>
                (IReadOnlyList<string>)
                    [
                        .. range.Replicas,
                        .. ring.GetNodes(wish.Token, ring.Nodes.Count)
                            .Except(range.Replicas, StringComparer.Ordinal)
                            .Take(replicationFactor - live.Count),
                    ]
            ),
        ];
    }
}
