using GrainDb.Engine.Ring;

namespace GrainDb.Engine.Topology;

/// <summary>
/// Decides which nodes should hold the ranges of a keyspace, given where they are now. Pure and deterministic. A range
/// never gets fewer replicas than it has: where too few nodes take ranges, nodes that are to leave keep theirs.
/// </summary>
internal static class TargetPlacement
{
    /// <summary>By the weights of the nodes: <see cref="RangePlacement"/>.</summary>
    /// <param name="ring">The nodes that take ranges: not those that are lost or leave.</param>
    /// <param name="ranges">The ranges of one keyspace, with the nodes that hold them, leader first.</param>
    /// <param name="replicationFactor">Replicas that each range should have, at least 1.</param>
    /// <returns>For each range its nodes, preferred leader first.</returns>
    public static IReadOnlyList<IReadOnlyList<string>> Spread(
        HashRing ring,
        IReadOnlyList<RingRange> ranges,
        int replicationFactor
    )
    {
        var assigned = RangePlacement.Assign(ring, ranges, replicationFactor);
        return
        [
            .. ranges.Select((range, index) => FillUp(assigned[index].Replicas, range.Replicas, replicationFactor)),
        ];
    }

    /// <summary>
    /// Leaders as by <see cref="Spread"/>, and followers as by <see cref="Keep"/>. So a range moves only if its leader
    /// must be on another node.
    /// </summary>
    /// <inheritdoc cref="Spread"/>
    public static IReadOnlyList<IReadOnlyList<string>> SpreadLeaders(
        HashRing ring,
        IReadOnlyList<RingRange> ranges,
        int replicationFactor
    ) =>
        [
            .. Spread(ring, ranges, replicationFactor)
                .Zip(ranges, (spread, range) =>
                    Keep(ring, range with { Replicas = [.. spread.Take(1).Union(range.Replicas)] }, replicationFactor)
                ),
        ];

    /// <summary>
    /// Where the range is, as far as possible: only places on nodes that take no ranges are given to others, in the
    /// order of the ring.
    /// </summary>
    /// <param name="ring">The nodes that take ranges.</param>
    /// <param name="range">The range, with the nodes that hold it, leader first.</param>
    /// <param name="replicationFactor">Replicas that it should have, at least 1.</param>
    /// <returns>Its nodes, preferred leader first.</returns>
    public static IReadOnlyList<string> Keep(HashRing ring, RingRange range, int replicationFactor)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(replicationFactor, 1);
        var staying = range.Replicas.Where(name => ring.TryGetIndex(name, out _));
        var walk = ring.Nodes.Count == 0 ? [] : ring.GetNodes(range.Token, ring.Nodes.Count);
        return FillUp(
            [.. staying.Union(walk, StringComparer.Ordinal).Take(replicationFactor)],
            range.Replicas,
            replicationFactor
        );
    }

    private static IReadOnlyList<string> FillUp(
        IReadOnlyList<string> wanted,
        IReadOnlyList<string> holders,
        int replicationFactor
    ) =>
        wanted.Count >= replicationFactor
            ? wanted
            : [.. wanted, .. holders.Except(wanted, StringComparer.Ordinal).Take(replicationFactor - wanted.Count)];
}
