namespace GrainDb.Engine.Ring;

/// <summary>
/// Divides seats among nodes by weight. Every node gets its exact share, rounded down or up. The seats left after
/// rounding down go first to nodes that would otherwise lose one, then to nodes that the ring prefers for more ranges
/// than they got, and then by the largest remainder (Hamilton's method). The ring's preference comes before the
/// remainder because many keyspaces have few ranges. By the remainder alone, every keyspace with a single range would
/// go to the heaviest node.
/// </summary>
internal static class WeightQuotas
{
    /// <summary>
    /// A share this close to a whole number counts as that number, because weights like 0.1 are not exact in binary.
    /// </summary>
    private const double WholeTolerance = 1e-9;

    /// <summary>Returns the number of seats for each node.</summary>
    /// <param name="nodes">At least one node. In a tie the earlier one wins.</param>
    /// <param name="seats">The number of seats.</param>
    /// <param name="held">The seats that each node has now.</param>
    /// <param name="preferred">The seats that the ring would give each node.</param>
    /// <returns>The seats of each node. Their sum is <paramref name="seats"/>.</returns>
    public static int[] Divide(IReadOnlyList<RingNode> nodes, int seats, int[] held, int[] preferred)
    {
        var totalWeight = nodes.Sum(static node => node.Weight);
        var exact = nodes.Select(node => Whole(seats * (node.Weight / totalWeight))).ToArray();
        var quotas = Array.ConvertAll(exact, static share => (int)share);
        var roundedUp = Enumerable
            .Range(0, quotas.Length)
            .Where(i => exact[i] > quotas[i])
            .OrderByDescending(i => held[i] > quotas[i])
            .ThenByDescending(i => preferred[i] - quotas[i])
            .ThenByDescending(i => exact[i] - quotas[i])
            .ThenBy(i => i)
            .Take(seats - quotas.Sum())
            .ToArray();
        foreach (var i in roundedUp)
            quotas[i]++;
        return quotas;
    }

    private static double Whole(double value)
    {
        var whole = Math.Round(value);
        return Math.Abs(value - whole) <= WholeTolerance * Math.Max(1, whole) ? whole : value;
    }
}
