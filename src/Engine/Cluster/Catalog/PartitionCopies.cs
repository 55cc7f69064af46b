using GrainDb.Engine.Eventual;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Catalog;

/// <summary>What the catalog says about the replicas of an eventual partition.</summary>
internal static class PartitionCopies
{
    /// <summary>
    /// Whether the replicas that are not lost have everything that a quorum acknowledged: every quorum of a region has
    /// one of them. A region that seems lost may only be cut off, and go on writing. So the partition does without a
    /// region only if an operator has taken it out of the keyspace, and another region has enough.
    /// </summary>
    public static bool HasEnoughLeft(CatalogSnapshot snapshot, RangeDescriptor range)
    {
        var regions = range
            .Replicas.GroupBy(replica => snapshot.RegionOf(replica.Node), StringComparer.Ordinal)
            .Select(region =>
                (
                    HasEnough: There(snapshot, [.. region]).Length * 2 >= region.Count(),
                    IsGivenUp: IsGivenUp(snapshot, range, region.First().Node)
                )
            )
            .ToList();
        return regions.Exists(region => region.HasEnough)
            && regions.TrueForAll(region => region.HasEnough || region.IsGivenUp);
    }

    /// <summary>
    /// Returns the replicas that stay in a moving partition, and must be compared with all others before the move ends.
    /// If a region loses replicas, a majority of the new set may consist only of replicas that have missed a write.
    /// Otherwise there are none, because every such majority has a newcomer or a replica of the write's majority.
    /// </summary>
    /// <remarks>A node that is gone is left out while every majority of its region has another one.</remarks>
    public static ReplicaDescriptor[] StayersToCompare(CatalogSnapshot snapshot, RangeDescriptor range)
    {
        if (snapshot.FindMove(range.Id)?.Incoming is not { } incoming || EventualFaults.ShrinkAtOnce)
            return [];
        var shrinks = range
            .Replicas.GroupBy(replica => snapshot.RegionOf(replica.Node), StringComparer.Ordinal)
            .Any(region => incoming.Count(replica => snapshot.RegionOf(replica.Node) == region.Key) < region.Count());
        if (!shrinks)
            return [];
        ReplicaDescriptor[] stayers = [.. incoming.Intersect(range.Replicas)];
        return HasEnoughLeft(snapshot, range) ? There(snapshot, stayers) : stayers;
    }

    /// <summary>
    /// Returns the region of each node, for <see cref="PartitionConfiguration.Regions"/>; null if all are in one.
    /// </summary>
    public static IReadOnlyDictionary<string, string>? RegionsOf(CatalogSnapshot snapshot, IEnumerable<string> nodes)
    {
        var regions = nodes
            .Distinct(StringComparer.Ordinal)
            .Where(name => snapshot.RegionOf(name) is not null)
            .ToDictionary(name => name, name => snapshot.RegionOf(name)!, StringComparer.Ordinal);
        return regions.Values.Distinct(StringComparer.Ordinal).Count() > 1 ? regions : null;
    }

    /// <summary>Whether the keyspace of a partition names its regions, and not that of a node.</summary>
    public static bool IsGivenUp(CatalogSnapshot snapshot, RangeDescriptor range, string node) =>
        snapshot.FindKeyspace(range.Keyspace)?.Keyspace.Regions?.Copies is [_, ..] copies
        && !copies.Contains(snapshot.RegionOf(node), StringComparer.Ordinal);

    /// <summary>Those whose nodes are neither lost nor removed.</summary>
    public static ReplicaDescriptor[] There(CatalogSnapshot snapshot, ReplicaDescriptor[] replicas) =>
        [.. replicas.Where(replica => !snapshot.IsGone(replica.Node))];

    /// <summary>
    /// Whether every node passes a write of a keyspace to the same region. Its declared regions do not tell that alone,
    /// because they change at once, and the replicas follow later.
    /// </summary>
    public static bool AreInOneRegion(CatalogSnapshot snapshot, KeyspaceMap map) =>
        map.Ranges.SelectMany(range =>
                snapshot.FindMove(range.Id) is { } move
                    ? [.. range.AllReplicas, .. move.Incoming ?? [], .. move.Leaving ?? []]
                    : range.AllReplicas
            )
            .Select(replica => snapshot.RegionOf(replica.Node))
            .OfType<string>()
            .Union(map.Keyspace.Regions?.Copies ?? [], StringComparer.Ordinal)
            .Count() <= 1;
}
