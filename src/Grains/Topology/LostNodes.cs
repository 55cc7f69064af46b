using GrainDb.Engine.Catalog;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;

namespace GrainDb.Grains.Topology;

/// <summary>
/// Notices nodes that are down for so long that their replicas are made anew elsewhere. One loop uses it. The result is
/// stored in <see cref="BalancerRow.Lost"/>, since another node may be the balancer next.
/// </summary>
internal sealed class LostNodes(NodeOptions node, LiveNodes live, TimeProvider time)
{
    private readonly Dictionary<string, long> _downSince = new(StringComparer.Ordinal);

    /// <summary>
    /// The nodes that count as lost by now: those that did before and are still down, and those that were seen down for
    /// long enough.
    /// </summary>
    public HashSet<string> Observe(MetaSnapshot snapshot)
    {
        var down = snapshot
            .Members.Select(row => row.Name)
            .Where(name => live.Find(name) is null)
            .ToHashSet(StringComparer.Ordinal);
        foreach (var back in _downSince.Keys.Except(down).ToList())
            _downSince.Remove(back);
        foreach (var name in down)
            _downSince.TryAdd(name, time.GetTimestamp());
        down.RemoveWhere(name =>
            !snapshot.Lost.Contains(name) && time.GetElapsedTime(_downSince[name]) < node.DeadNodeTimeout
        );
        return down;
    }
}
