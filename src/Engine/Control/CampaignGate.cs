namespace GrainDb.Engine.Control;

/// <summary>Decides whether a node may begin a campaign, whoever has asked for it.</summary>
internal static class CampaignGate
{
    /// <param name="facts">What the node knows.</param>
    /// <param name="isChosen">Whether the caller has chosen this node. A request only happens to reach it.</param>
    /// <param name="options">The times.</param>
    /// <returns>Null if it may.</returns>
    public static CampaignRefusal? Check(RangeFacts facts, bool isChosen, ControlOptions options)
    {
        var (self, replica, health) = (facts.Self, facts.Replica, facts.Health);
        if (
            replica.State != LeaderState.Leading
            && health[self].HasWrongClock
            && health.FirstToLead(facts.Nodes) is { } other
            && other != self
        )
            return new($"the clock of node {self} is off", other);

        // A request that still knows the old place reaches the old leader. That one needs no message to learn that the
        // lease is free, and would win against its transferee.
        if (
            !isChosen
            && replica.Transferee is { } next
            && next != self
            && health[next].IsUp
            && replica.LeaseOverFor < options.TransferGrace
            && !ControlFaults.NoTransferGrace
        )
            return new($"the range is being handed to node {next}", next);

        return facts.IsDraining && !ControlFaults.IgnoreDrain ? new($"node {self} is stopping", Instead: null) : null;
    }
}

/// <param name="Reason">Why the node does not campaign.</param>
/// <param name="Instead">The node that should lead; null if none is known.</param>
internal sealed record CampaignRefusal(string Reason, string? Instead);
