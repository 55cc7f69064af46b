namespace GrainDb.Engine.Control;

/// <summary>Chooses the node to which a leader hands its range.</summary>
internal static class Transferees
{
    /// <summary>The node that should lead instead of a leader that serves; null if there is none.</summary>
    /// <param name="facts">What the leader's node knows.</param>
    /// <param name="mustWait">Whether a node has lately lost the election after a handover.</param>
    public static SupervisorEffect.HandOver? FindBetter(RangeFacts facts, Func<string, bool> mustWait)
    {
        var (node, reason) = facts switch
        {
            { Replica.IsDiskFull: true } => (FindWithRoom(facts), ElectionReason.LeaderFull),
            { Replica.IsDamaged: true } => (FindWithRoom(facts), ElectionReason.Repair),
            { MoveTarget: { } target } => (FindStaying(facts, target, mustWait), ElectionReason.Move),
            _ => (FindPreferred(facts, mustWait), ElectionReason.Preferred),
        };
        return node is null ? null : new(node, reason);
    }

    /// <summary>The other voters that are up, in the order in which a stopping leader asks them.</summary>
    public static List<string> ForDrain(RangeFacts facts) =>
        [
            .. facts.Health.Rank(
                facts
                    .Order.Where(voter => voter.Node != facts.Self)
                    .OrderByDescending(voter => facts.Replica.CaughtUp.Contains(voter))
                    .Select(voter => voter.Node)
            ),
        ];

    private static string? FindWithRoom(RangeFacts facts) =>
        facts.Health.FirstToLead(facts.Replica.CaughtUp.Select(follower => follower.Node));

    /// <summary>A leader that must leave a moving range hands it to any voter that stays.</summary>
    private static string? FindStaying(RangeFacts facts, string[] target, Func<string, bool> mustWait) =>
        target.Contains(facts.Self, StringComparer.Ordinal)
            ? null
            : Array.Find(target, node =>
                facts.Health.CanLead(node)
                && !mustWait(node)
                && facts.Replica.CaughtUp.Intersect(facts.Replica.Voters).Any(voter => voter.Node == node)
            );

    private static string? FindPreferred(RangeFacts facts, Func<string, bool> mustWait)
    {
        var health = facts.Health;
        if (health.FirstToLead(facts.Nodes) is not { } first || first == facts.Self || mustWait(first))
            return null;
        if (health[first].IsSettling && health.CanLead(facts.Self))
            return null;

        // A node with full memory would refuse the writes that this one takes.
        var voter = facts.Order.First(each => each.Node == first);
        return facts.Replica.CaughtUp.Contains(voter) && !facts.Replica.WithFullMemory.Contains(voter) ? first : null;
    }
}
