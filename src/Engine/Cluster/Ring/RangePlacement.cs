namespace GrainDb.Engine.Ring;

/// <summary>
/// Assigns the ranges of a keyspace to nodes. With a few hundred ranges, the ring alone would distribute them too
/// unevenly. So the ring gives only the preferences, and quotas the numbers: every node leads its exact share by
/// weight, rounded down or up. Followers are the next distinct nodes on the ring walk. See
/// docs/protocols/ring.md.
/// <para>
/// A primary stays if the quotas allow it, and a ring walk changes only by the nodes that join or leave. So a joining
/// node takes ranges from the others and moves none between them. A leaving node gives away only its own. Running the
/// placement again on its result changes nothing.
/// </para>
/// <para>
/// Pure and deterministic. The result depends on the ring, the ranges and their replicas, but not on the order of the
/// ranges. Takes O(ranges · nodes) time and memory.
/// </para>
/// </summary>
internal static class RangePlacement
{
    /// <summary>The most ranges of one keyspace.</summary>
    public const int MaxRanges = 1 << 17;

    /// <summary>Assigns each range to its replicas.</summary>
    /// <param name="ring">The ring. Without nodes, no range gets a replica.</param>
    /// <param name="ranges">
    /// The ranges of one keyspace with their present replicas. Nodes that are not on the ring are ignored.
    /// </param>
    /// <param name="replicationFactor">
    /// Replicas per range, at least 1. If the ring has fewer nodes, all of them get one.
    /// </param>
    /// <returns>One assignment for each range, in the order of <paramref name="ranges"/>.</returns>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="replicationFactor"/> is below 1.</exception>
    /// <exception cref="ArgumentException">
    /// There are more than <see cref="MaxRanges"/>, or a range is listed twice.
    /// </exception>
    public static IReadOnlyList<RangeAssignment> Assign(
        HashRing ring,
        IReadOnlyList<RingRange> ranges,
        int replicationFactor
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(replicationFactor, 1);
        if (ranges.Count > MaxRanges)
            throw new ArgumentException(
                $"At most {MaxRanges} ranges can be placed; {ranges.Count} were given.",
                nameof(ranges)
            );
        if (ranges.DistinctBy(static range => range.Id).Count() < ranges.Count)
            throw new ArgumentException("A range is listed twice.", nameof(ranges));
        if (ring.Nodes.Count == 0)
            return [.. ranges.Select(static range => new RangeAssignment(range.Id, []))];

        var order = Enumerable
            .Range(0, ranges.Count)
            .OrderBy(i => ranges[i].Token)
            .ThenBy(i => ranges[i].Id.Value)
            .ToArray();
        var preferences = new RangePreferences(ring, [.. order.Select(i => ranges[i])]);
        var primaries = PrimaryPlacement.Choose(preferences);
        var replicas = Math.Min(replicationFactor, ring.Nodes.Count);
        var assignments = new RangeAssignment[ranges.Count];
        for (var i = 0; i < order.Length; i++)
            assignments[order[i]] = new(ranges[order[i]].Id, ReplicaSet(ring, preferences, i, primaries[i], replicas));
        return assignments;
    }

    /// <summary>Returns the primary, followed by the other nodes of the ring walk.</summary>
    private static string[] ReplicaSet(
        HashRing ring,
        RangePreferences preferences,
        int range,
        int primary,
        int replicas
    )
    {
        var names = new string[replicas];
        names[0] = ring.Nodes[primary].Name;
        for (int rank = 0, found = 1; found < replicas; rank++)
        {
            var node = preferences.NodeAt(range, rank);
            if (node != primary)
                names[found++] = ring.Nodes[node].Name;
        }

        return names;
    }
}
