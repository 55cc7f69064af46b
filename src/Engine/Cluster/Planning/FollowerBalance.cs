using GrainDb.Engine.Ring;

namespace GrainDb.Engine.Topology;

/// <summary>
/// Gives followers from overfull nodes to nodes with too few replicas. The placement of each keyspace gives a node its
/// exact share of leaders, but followers come from the walk around the ring. Over many keyspaces that leaves nodes up
/// to a fifth off. Pure and deterministic.
/// </summary>
internal static class FollowerBalance
{
    /// <summary>Nodes may be this far from their share. Moving more would cost more than it gains.</summary>
    private const double Tolerance = 0.05;

    /// <summary>Evens out the targets. Leaders stay, and ranges that move anyway are preferred.</summary>
    /// <param name="ring">The nodes that take ranges.</param>
    /// <param name="ranges">
    /// All ranges: the nodes that hold each now, and those that should, preferred leader first. Targets are changed.
    /// </param>
    public static void Even(HashRing ring, IReadOnlyList<(IReadOnlyCollection<string> Holders, string[] Target)> ranges)
    {
        var places = ranges
            .SelectMany(range => range.Target)
            .CountBy(name => name, StringComparer.Ordinal)
            .ToDictionary(StringComparer.Ordinal);
        var shares = Shares(ring, ranges.Count, ring.Nodes.Sum(node => places.GetValueOrDefault(node.Name)));
        var stuck = new HashSet<(string, string)>();
        while (true)
        {
            double Excess(string name) => places.GetValueOrDefault(name) - shares[name];
            var over = ring.Nodes.Select(node => node.Name).MaxBy(Excess);
            var under = ring
                .Nodes.Select(node => node.Name)
                .Where(name => !stuck.Contains((over!, name)))
                .MinBy(Excess);
            if (
                over is null
                || under is null
                || Excess(over) < 1
                || Excess(under) > -1
                || Math.Max(Excess(over) / shares[over], -Excess(under) / shares[under]) <= Tolerance
            )
                return;
            if (!TryGive(ranges, over, under))
            {
                stuck.Add((over, under)); // no range has the one and lacks the other
                continue;
            }

            places[over]--;
            places[under] = places.GetValueOrDefault(under) + 1;
        }
    }

    /// <summary>
    /// What each node should hold by its weight. It can hold each range only once, so the others share what is too much
    /// for one.
    /// </summary>
    private static Dictionary<string, double> Shares(HashRing ring, int ranges, int replicas)
    {
        var shares = new Dictionary<string, double>(StringComparer.Ordinal);
        var left = ring.Nodes.OrderByDescending(node => node.Weight).ToList();
        var (weight, rest) = (left.Sum(node => node.Weight), (double)replicas);
        foreach (var node in left)
        {
            shares[node.Name] = Math.Max(Math.Min(ranges, rest * node.Weight / weight), double.Epsilon);
            rest -= shares[node.Name];
            weight -= node.Weight;
        }

        return shares;
    }

    private static bool TryGive(
        IReadOnlyList<(IReadOnlyCollection<string> Holders, string[] Target)> ranges,
        string from,
        string to
    )
    {
        var best = ranges
            .Where(range => Array.IndexOf(range.Target, from) > 0 && Array.IndexOf(range.Target, to) < 0)
            .OrderByDescending(range => (range.Holders.Contains(to) ? 1 : 0) - (range.Holders.Contains(from) ? 1 : 0))
            .FirstOrDefault();
        if (best.Target is null)
            return false;
        best.Target[Array.IndexOf(best.Target, from)] = to;
        return true;
    }
}
