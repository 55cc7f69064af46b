namespace GrainDb.Engine.Control;

/// <summary>Decides whether a node may begin a campaign, whoever has asked for it.</summary>
internal static class CampaignGate
{
    /// <summary>A transferee's trial, request for a promise and first append each come a round trip later.</summary>
    private const int RoundsOfHandover = 3;

    /// <param name="facts">What the node knows.</param>
    /// <param name="reason">Why it was asked.</param>
    /// <param name="options">The times.</param>
    /// <returns>Why it may not; null if it may.</returns>
    public static string? Check(RangeFacts facts, ElectionReason reason, ControlOptions options)
    {
        var (self, replica, health) = (facts.Self, facts.Replica, facts.Health);
        if (
            replica.State != LeaderState.Leading
            && health[self].HasWrongClock
            && health.FirstToLead(facts.Nodes) is { } other
            && other != self
        )
            return $"the clock of node {self} is off";

        // A request that still knows the old place reaches the old leader. That one needs no message to learn that the
        // lease is free, and would win against its transferee. A drain and an operator may choose another one.
        if (
            reason is not (ElectionReason.Drain or ElectionReason.Operator)
            && replica.Transferee is { } next
            && next != self
            && health[next].IsUp
            && MayStillWin(replica, options.TransferGrace)
            && !ControlFaults.NoTransferGrace
        )
            return $"the range is being handed to node {next}";

        return facts.IsDraining && !ControlFaults.IgnoreDrain ? $"node {self} is stopping" : null;
    }

    /// <summary>Each round renews the grace, or a distant transferee would never win while requests arrive.</summary>
    private static bool MayStillWin(ReplicaFacts replica, TimeSpan grace) =>
        replica.LeaseOverFor < grace
        || (
            replica.SinceVoteForTransferee < grace
            && replica.LeaseOverFor < grace * RoundsOfHandover
            && !ControlFaults.OneGrace
        );
}
