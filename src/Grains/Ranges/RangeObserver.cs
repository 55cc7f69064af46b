using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Ranges;

/// <summary>Collects what this node knows of a range, for the machines that decide who leads it.</summary>
internal sealed class RangeObserver(NodeOptions node, ReplicaHost host, MetaCache meta, HealthMonitor health)
{
    /// <param name="range">The range.</param>
    /// <param name="leader">The leader or candidate on this node for which the caller acts; null for none.</param>
    public RangeFacts Observe(RangeId range, RangeLeader? leader) =>
        new(
            node.Name,
            meta.Find(range)?.Replicas ?? [],
            ReplicaFacts.Of(host.FindOpen(range), leader, health.View),
            health.View
        )
        {
            IsDraining = host.IsLeaving,
            MoveTarget = meta.Current?.FindMove(range) is { IsReached: false } move ? move.Target : null,
        };
}
