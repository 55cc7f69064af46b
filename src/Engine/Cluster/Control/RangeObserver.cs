using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>Collects what this node knows of a range, for the machines that decide who leads it.</summary>
internal sealed class RangeObserver(INodes nodes, ILeaderHost host, ICatalog catalog, DiskSurvey disks)
{
    /// <param name="leader">The leader or candidate on this node for which the caller acts; null for none.</param>
    public RangeFacts Observe(RangeId range, RangeLeader? leader)
    {
        var facts = new RangeFacts(
            nodes.Self,
            catalog.Find(range)?.LeaderOrder ?? [],
            ReplicaFacts.Of(host.FindOpen(range), leader, nodes.Health),
            nodes.Health
        )
        {
            IsDraining = host.IsLeaving,
            MoveTarget = catalog.Current?.FindMove(range) is { IsReached: false } move ? move.Target : null,
            IsNodeFull = disks.IsOwnFull,
        };
        return facts.NeedsDisks ? facts with { Disks = disks.Recall(facts.VoterNodes) } : facts;
    }

    /// <summary>The same for a leader that is about to hand over. What it says of disks is no guess.</summary>
    public async Task<RangeFacts> ObserveWithDisksAsync(RangeLeader leader)
    {
        var facts = Observe(leader.Range, leader);
        if (!facts.NeedsDisks)
            return facts;
        var answers = await disks.AskAsync(facts.VoterNodes);
        return Observe(leader.Range, leader) with { Disks = answers };
    }
}
