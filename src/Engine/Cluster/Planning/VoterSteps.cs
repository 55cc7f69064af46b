namespace GrainDb.Engine.Topology;

/// <summary>
/// Leads the voters of a strong range to the nodes that should hold it. Pure. What holds:
/// <list type="bullet">
/// <item>
/// A change adds at most one voter to several, and removes at most one. The range's row in the catalog follows after
/// each change, and only nodes in the row can lead. So if the leader dies before it wrote the row, another voter of a
/// quorum is still in it.
/// </item>
/// <item>A majority of the new voters is up.</item>
/// <item>
/// A leader stays a voter through every change that it makes, so that it can finish and record it. Where it should
/// leave, it hands the range to a voter that stays, and that one makes the last change.
/// </item>
/// </list>
/// </summary>
internal static class VoterSteps
{
    /// <summary>What the leader should do next.</summary>
    /// <param name="voters">The nodes that vote now, the leader among them.</param>
    /// <param name="leader">The leader's node.</param>
    /// <param name="target">The nodes that should hold the range.</param>
    /// <param name="isUp">Whether a node is up.</param>
    /// <param name="canTakeOver">Whether a voter could lead now.</param>
    /// <param name="regionOf">
    /// A voter is replaced by one of its own region where that is possible, so that no region gets a majority on the
    /// way.
    /// </param>
    /// <returns>The nodes that should vote after the next change; null when this leader has none to make now.</returns>
    public static IReadOnlyList<string>? Next(
        IReadOnlyList<string> voters,
        string leader,
        IReadOnlyList<string> target,
        Func<string, bool> isUp,
        Func<string, bool> canTakeOver,
        Func<string, string?> regionOf
    )
    {
        var staysLeader = target.Contains(leader, StringComparer.Ordinal);
        if (
            target.Count == 0
            || (!staysLeader && voters.Any(name => target.Contains(name, StringComparer.Ordinal) && canTakeOver(name)))
        )
            return null;
        var coming = target.Except(voters, StringComparer.Ordinal).ToList();
        var joining = coming.Where(isUp).ToList();

        // Two voters need each other, so a single one gets two others at once.
        if (voters.Count == 1 && staysLeader && target.Count > 2)
            return joining.Count >= 2 ? [leader, .. joining.Take(2)] : null;
        if (coming.Count > 0 && joining.Count == 0)
            return null;

        // With fewer voters than wanted, one is added and none removed. Otherwise voters that are down are removed
        // first.
        var leaving = voters
            .Except(target, StringComparer.Ordinal)
            .Where(name => name != leader)
            .OrderBy(isUp)
            .ThenByDescending(name => joining.Exists(other => regionOf(other) == regionOf(name)))
            .FirstOrDefault();
        if (joining.Count > 0 && voters.Count < target.Count)
            leaving = null;
        if (joining.Count == 0 && leaving is null)
            return null;
        string[] next =
        [
            .. voters.Where(name => name != leaving),
            .. joining.OrderByDescending(name => leaving is not null && regionOf(name) == regionOf(leaving)).Take(1),
        ];
        return next.Count(name => name == leader || isUp(name)) * 2 > next.Length ? next : null;
    }
}
