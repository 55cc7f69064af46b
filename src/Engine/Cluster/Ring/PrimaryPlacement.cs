namespace GrainDb.Engine.Ring;

/// <summary>
/// Chooses the primary of each range, so that every node leads exactly its quota. A range keeps its primary while that
/// node is within its quota. If a node has too many ranges, it gives up those that have it latest in their ring walk.
/// Ranges without a primary then choose in the order of their ring walks among nodes below their quotas. Nodes that
/// already hold the range come first, because that moves no data.
/// </summary>
internal static class PrimaryPlacement
{
    /// <summary>Returns the index of each range's primary.</summary>
    /// <returns>The node's index for each range.</returns>
    public static int[] Choose(RangePreferences ranges)
    {
        var primaries = new int[ranges.RangeCount];
        var leads = new int[ranges.Nodes.Count];
        var wished = new int[ranges.Nodes.Count];
        for (var range = 0; range < primaries.Length; range++)
        {
            primaries[range] = ranges.Leader(range);
            if (primaries[range] >= 0)
                leads[primaries[range]]++;
            wished[ranges.NodeAt(range, 0)]++;
        }

        var quotas = WeightQuotas.Divide(ranges.Nodes, primaries.Length, leads, wished);
        Release(ranges, primaries, leads, quotas);
        GiveOut(ranges, primaries, leads, quotas, holdersOnly: true);
        GiveOut(ranges, primaries, leads, quotas, holdersOnly: false);
        return primaries;
    }

    private static void Release(RangePreferences ranges, int[] primaries, int[] leads, int[] quotas)
    {
        var worstFirst = Enumerable
            .Range(0, primaries.Length)
            .Where(range => primaries[range] >= 0 && leads[primaries[range]] > quotas[primaries[range]])
            .OrderByDescending(range => ranges.Rank(range, primaries[range]))
            .ThenBy(range => range)
            .ToArray();
        foreach (var range in worstFirst)
        {
            var node = primaries[range];
            if (leads[node] <= quotas[node])
                continue;
            leads[node]--;
            primaries[range] = -1;
        }
    }

    /// <summary>
    /// Assigns rank by rank, and not range by range, so that a range does not lose its first preference to the third
    /// preference of another one.
    /// </summary>
    private static void GiveOut(RangePreferences ranges, int[] primaries, int[] leads, int[] quotas, bool holdersOnly)
    {
        var open = Enumerable.Range(0, primaries.Length).Where(range => primaries[range] < 0).ToArray();
        for (var rank = 0; rank < ranges.Nodes.Count; rank++)
        {
            foreach (var range in open)
            {
                var node = ranges.NodeAt(range, rank);
                if (primaries[range] >= 0 || leads[node] >= quotas[node] || (holdersOnly && !ranges.Holds(range, node)))
                    continue;
                primaries[range] = node;
                leads[node]++;
            }
        }
    }
}
