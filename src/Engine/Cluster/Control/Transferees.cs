namespace GrainDb.Engine.Control;

/// <summary>Chooses the node to which a leader hands its range.</summary>
internal static class Transferees
{
    /// <summary>The node that should lead instead of a leader that serves; null if there is none.</summary>
    /// <param name="facts">What the leader's node knows.</param>
    /// <param name="mustWait">Whether a node has lately lost the election after a handover.</param>
    public static SupervisorEffect.HandOver? FindBetter(RangeFacts facts, Func<string, bool> mustWait)
    {
        bool CannotTake(string node) => mustWait(node) || !HasRoomToLead(facts, node);

        // A damaged leader goes whatever the disks say, because it cannot serve all reads, and only a follower is
        // repaired.
        var (node, reason) = facts switch
        {
            { Replica.IsDamaged: true } => (FindCaughtUp(facts, _ => true), ElectionReason.Repair),
            { Replica.IsDiskFull: true } => (
                FindCaughtUp(facts, each => HasRoomToLead(facts, each)),
                ElectionReason.LeaderFull
            ),
            { MoveTarget: { } target } => (FindStaying(facts, target, CannotTake), ElectionReason.Move),
            _ => (FindPreferred(facts, CannotTake), ElectionReason.Preferred),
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

    private static string? FindCaughtUp(RangeFacts facts, Func<string, bool> suits) =>
        facts.Health.FirstToLead(facts.Replica.CaughtUp.Select(follower => follower.Node).Where(suits));

    /// <summary>
    /// A successor serves nothing until a majority has logged its first record. If that does not fit, the old leader
    /// cannot return either, because it would need such a record too.
    /// </summary>
    private static bool HasRoomToLead(RangeFacts facts, string node)
    {
        if (facts.Disks is not { } disks || ControlFaults.HandOverToFull)
            return true;
        var voters = facts.Replica.Voters;
        return disks.GetValueOrDefault(node) == DiskState.HasRoom
            && voters.Count(voter => disks.GetValueOrDefault(voter.Node) != DiskState.UsedUp) * 2 > voters.Length;
    }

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

        var voter = facts.Order.First(each => each.Node == first);
        var isReady = facts.Replica.CaughtUp.Contains(voter) || facts.Replica.KeepingUp.Contains(voter);

        // A node with full memory would refuse the writes that this one takes.
        return isReady && !facts.Replica.WithFullMemory.Contains(voter) ? first : null;
    }
}
