using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>Collects what this node knows of a range, for the machines that decide who leads it.</summary>
internal sealed class RangeObserver(INodes nodes, ILeaderHost host, ICatalog catalog)
{
    /// <param name="range">The range.</param>
    /// <param name="leader">The leader or candidate on this node for which the caller acts; null for none.</param>
    public RangeFacts Observe(RangeId range, RangeLeader? leader) =>
        new(
            nodes.Self,
            catalog.Find(range)?.Replicas ?? [],
            ReplicaFacts.Of(host.FindOpen(range), leader, nodes.Health),
            nodes.Health
        )
        {
            IsDraining = host.IsLeaving,
            MoveTarget = catalog.Current?.FindMove(range) is { IsReached: false } move ? move.Target : null,
        };
}
