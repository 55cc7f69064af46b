using GrainDb.Interfaces.Ring;
using GrainDb.Membership.Files;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Table;
using GrainDb.Membership.Wire;

namespace GrainDb.Membership.Leading;

/// <summary>
/// What a leader decides about regions: whether a newcomer may be in the region that it names, and which node founds
/// the group of a new one.
/// </summary>
internal static class RegionRules
{
    /// <summary>Null if nothing speaks against the newcomer's region.</summary>
    /// <param name="record">The record of the leader's group.</param>
    /// <param name="newcomer">The node that wants to join.</param>
    /// <param name="known">The entry of its name in the address book, if there is one.</param>
    /// <param name="state">The state of its name in the database, if that knows it.</param>
    public static Verdict? FindObjection(ClusterRecord record, Sender newcomer, NodeAddress? known, NodeState? state)
    {
        if (record.Region is null)
            return null;
        if (newcomer.Region is null && record.Region != MemberOptions.DefaultRegion)
            return Refuse(
                $"this cluster has regions, such as {record.Region}; "
                    + $"name the region of node {newcomer.Node} with --region"
            );
        var region = newcomer.Region ?? record.Region;
        if (!NodeAddressing.IsName(region))
            return Refuse("the name of the node's region is invalid");
        return known?.Region is { } other && other != region && state != NodeState.Removed
            ? Refuse(
                $"region {other} has a node {newcomer.Node}; "
                    + "each node of the database needs a name of its own (--node)"
            )
            : null;
    }

    /// <summary>
    /// The first claim for a region wins, and wins again whenever it is repeated. All other nodes are sent to the
    /// winner's group.
    /// </summary>
    /// <param name="record">The record of the leader's group.</param>
    /// <param name="addresses">The leader's address book.</param>
    /// <returns>The answer, and the record to store before it is given; null for none.</returns>
    public static (ClaimAnswer Answer, ClusterRecord? Next) Decide(
        ClusterRecord record,
        RegionClaim claim,
        IEnumerable<NodeAddress> addresses
    )
    {
        if (record.Region is null || record.Region == claim.Region)
            return (new ClaimAnswer(Verdict.Done), null);
        if (record.Region != record.FirstRegion)
            return (
                new ClaimAnswer(new Verdict(VerdictKind.Wait, $"only region {record.FirstRegion} founds regions")),
                null
            );
        var winner = record.Claims?.FirstOrDefault(other => other.Region == claim.Region);
        if (winner is null || winner == claim)
        {
            var first = record with
            {
                Region = claim.Region,
                Claims = null,
                Tokens = [],
                Table = MembershipTableContent.Empty(""),
            };
            return (
                new ClaimAnswer(Verdict.Done, first),
                winner is null ? record with { Claims = [.. record.Claims ?? [], claim] } : null
            );
        }

        var isLost =
            winner.Node == claim.Node
            && !addresses.Any(entry => entry.Region == claim.Region && entry.Node != claim.Node);
        return (
            new ClaimAnswer(
                !isLost
                    ? Verdict.Done
                    : Refuse(
                        $"the membership of region {claim.Region} was only on the former disk of node {claim.Node}. "
                            + "Restore that disk; or remove the node from the database, "
                            + "and let it join with a new --region"
                    )
            ),
            null
        );
    }

    private static Verdict Refuse(string reason) => new(VerdictKind.Refused, reason);
}
