using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Membership;

/// <summary>What the leader of a group knows of a node.</summary>
/// <param name="Replica">The node, and the replica that it last said it has.</param>
/// <param name="Silence">How long the leader has not heard it.</param>
/// <param name="IsRemoved">Whether it has left the database, and may be stopped for good.</param>
internal sealed record GroupNode(ReplicaDescriptor Replica, TimeSpan Silence, bool IsRemoved);

/// <summary>
/// Chooses the voters of a <see cref="ReplicatedValue"/>: one, three from three nodes on, and five from seven on. Never
/// two, since they would fail twice as often as one. A group never shrinks because nodes are silent: they may come
/// back, and their votes are then needed to survive the next loss.
/// </summary>
internal static class GroupVoters
{
    /// <summary>
    /// A voter that is silent for so long gives its place to a node that answers. Longer than a restart takes.
    /// </summary>
    public static readonly TimeSpan ReplaceAfter = TimeSpan.FromSeconds(30);

    /// <summary>Only a node that was heard within this time becomes a voter.</summary>
    public static readonly TimeSpan HeardWithin = TimeSpan.FromSeconds(1.5);

    /// <summary>Returns the voters to be; null if they stay.</summary>
    /// <param name="voters">The present voters.</param>
    /// <param name="leader">The leader's node. It is the last to lose its place.</param>
    /// <param name="nodes">
    /// One entry for each known node, the voters' nodes among them, in the order in which they should become voters.
    /// </param>
    public static ReplicaDescriptor[]? Choose(
        IReadOnlyList<ReplicaDescriptor> voters,
        string leader,
        IReadOnlyList<GroupNode> nodes
    )
    {
        var staying = nodes.Where(node => !node.IsRemoved).ToList();
        var voting = staying
            .Where(node => voters.Contains(node.Replica))
            .OrderBy(node => node.Replica.Node != leader)
            .ThenBy(node => node.Silence)
            .ToList();
        var spare = staying.Except(voting).Where(node => node.Silence < HeardWithin).ToList();

        // A voter's node with a new replica holds its place while it is silent, as during its restart.
        var renewed = staying
            .Except(voting)
            .Except(spare)
            .Any(node => node.Silence < ReplaceAfter && voters.Any(voter => voter.Node == node.Replica.Node));
        List<GroupNode> ranked =
        [
            .. voting.Where(node => node.Silence < ReplaceAfter),
            .. spare,
            .. voting.Where(node => node.Silence >= ReplaceAfter),
        ];
        var size =
            ranked.Count >= 7 || (voters.Count >= 5 && ranked.Count >= 5) ? 5
            : ranked.Count >= 3 ? 3
            : 1;
        var mayShrink =
            !renewed && nodes.Any(node => node.IsRemoved && voters.Any(voter => voter.Node == node.Replica.Node));
        if (ranked.Count == 0 || (size < voters.Count && !mayShrink))
            return null;
        var chosen = ranked.Take(size).ToList();
        if (chosen.Count(node => node.Silence < HeardWithin) <= size / 2)
            return null; // the change could not be committed, and would leave the group without a majority
        return chosen.Select(node => node.Replica).ToHashSet().SetEquals(voters)
            ? null
            : [.. chosen.Select(node => node.Replica)];
    }
}
