using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Ring;

/// <summary>
/// Compares two rings. The fractions are exact, not sampled. The positions of both rings divide the tokens into arcs
/// within which neither ring's result changes, so one pass over the merged positions covers every token. Takes O(v · n)
/// for the virtual nodes v of both rings.
/// </summary>
public static class RingDiff
{
    /// <summary>
    /// Returns which fraction of all tokens gets another primary or replica set, and between which nodes primaries
    /// move. The rings may have different numbers of virtual nodes, so this also tells what a change of that number
    /// would move.
    /// </summary>
    /// <param name="before">The present ring.</param>
    /// <param name="after">The planned ring. Nodes with the same name are the same node.</param>
    /// <param name="n">Distinct nodes per key, at least 1.</param>
    /// <returns>
    /// Fractions of all tokens. The order within a replica set does not matter. A flow needs a node on both sides, so
    /// there are none if one ring is empty.
    /// </returns>
    public static RingPlanFractions Compare(HashRing before, HashRing after, int n)
    {
        ArgumentNullException.ThrowIfNull(before);
        ArgumentNullException.ThrowIfNull(after);
        ArgumentOutOfRangeException.ThrowIfLessThan(n, 1);
        if (before.Nodes.Count == 0 || after.Nodes.Count == 0)
        {
            double changed = before.Nodes.Count == after.Nodes.Count ? 0 : 1;
            return new(changed, changed, []);
        }

        return Sweep(before, after, n);
    }

    private static RingPlanFractions Sweep(HashRing before, HashRing after, int n)
    {
        // Node indexes of the planned ring, converted to those of the present ring. New nodes get higher numbers.
        var common = new int[after.Nodes.Count];
        for (var i = 0; i < common.Length; i++)
            common[i] = before.TryGetIndex(after.Nodes[i].Name, out var index) ? index : before.Nodes.Count + i;

        var oldNodes = new int[Math.Min(n, before.Nodes.Count)];
        var newNodes = new int[Math.Min(n, after.Nodes.Count)];
        var flows = new Dictionary<(int From, int To), UInt128>();
        var primaries = UInt128.Zero;
        var replicaSets = UInt128.Zero;
        foreach (var (arc, oldPosition, newPosition) in MergedArcs(before.Positions, after.Positions))
        {
            before.Walk(oldPosition, oldNodes);
            after.Walk(newPosition, newNodes);
            if (oldNodes[0] != common[newNodes[0]])
            {
                primaries += arc;
                var pair = (oldNodes[0], newNodes[0]);
                flows[pair] = flows.GetValueOrDefault(pair) + arc;
            }

            if (!SameSet(oldNodes, newNodes, common))
                replicaSets += arc;
        }

        var sorted = flows
            .Select(flow => new RingFlow(
                before.Nodes[flow.Key.From].Name,
                after.Nodes[flow.Key.To].Name,
                HashRing.Fraction(flow.Value)
            ))
            .OrderByDescending(flow => flow.Fraction)
            .ThenBy(flow => flow.From, StringComparer.Ordinal)
            .ThenBy(flow => flow.To, StringComparer.Ordinal);
        return new(HashRing.Fraction(primaries), HashRing.Fraction(replicaSets), [.. sorted]);
    }

    private static bool SameSet(int[] oldNodes, int[] newNodes, int[] common)
    {
        if (oldNodes.Length != newNodes.Length)
            return false;
        foreach (var node in newNodes)
        {
            if (Array.IndexOf(oldNodes, common[node]) < 0)
                return false;
        }

        return true;
    }

    /// <summary>
    /// Returns the arcs between neighbouring positions of both rings, each with its owning position in either ring.
    /// They add up to all tokens.
    /// </summary>
    private static IEnumerable<(UInt128 Arc, int Old, int New)> MergedArcs(RingPositions before, RingPositions after)
    {
        // The first arc extends from the highest position over zero to the lowest. If both rings share a single
        // position, it is the whole ring.
        var highest = Math.Max(before[before.Count - 1], after[after.Count - 1]);
        var lowest = Math.Min(before[0], after[0]);
        var whole = lowest == highest;
        var last = highest;
        for (int i = 0, j = 0; i < before.Count || j < after.Count; )
        {
            var end = Math.Min(
                i < before.Count ? before[i] : ulong.MaxValue,
                j < after.Count ? after[j] : ulong.MaxValue
            );
            var arc = whole ? HashRing.TokenCount : unchecked(end - last);
            yield return (arc, i < before.Count ? i : 0, j < after.Count ? j : 0);
            last = end;
            whole = false;
            while (i < before.Count && before[i] == end)
                i++;
            while (j < after.Count && after[j] == end)
                j++;
        }
    }
}
