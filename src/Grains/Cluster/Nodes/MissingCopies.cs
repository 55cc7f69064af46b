using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Nodes;

/// <summary>
/// Finds voters on which a majority cannot rely. It is stricter than the status of a range, because somebody will stop
/// a node on its word: a voter must be known to keep up.
/// </summary>
internal static class MissingCopies
{
    /// <summary>Why the range may lose its majority, or have to wait, if one node stops; null if it does not.</summary>
    public static string? Find(RangeStatus status, NodeReports reports) =>
        status.LacksReplicas
            ? $"{NameOf(status)} has not got all its replicas yet"
            : Problems(status, new RangeReports(status.Descriptor, reports))
                .Select(found => found.Text)
                .FirstOrDefault();

    /// <summary>
    /// Why a node's voter must still be filled; null if it need not, or if nobody could do it. Waiting would not help
    /// then, nor does it with a full disk. A broken replica counts only if the node lacks it: one that is there may
    /// never be rebuilt, and must not keep the node from serving all other ranges.
    /// </summary>
    public static string? FindOn(string node, RangeStatus status, NodeReports reports)
    {
        var together = new RangeReports(status.Descriptor, reports);
        var (voter, text) = Problems(status, together).FirstOrDefault(found => found.Voter.Node == node);
        var others = VotersOf(status).Count(other => other.Node != node && RangeStatusBuilder.Works(other));
        if (voter is null)
            return null;
        return voter.State switch
        {
            ReplicaState.ReadOnly => null,
            ReplicaState.Broken when reports.Holds(node, status.Descriptor.Id, voter.Id!.Value) => null,
            ReplicaState.Behind => text,
            _ => together.IsLed || others * 2 > together.Voters.Count ? text : null,
        };
    }

    /// <summary>
    /// Why it is unknown whether a node's voter must be filled; null if it is known. Only a leader knows who is behind,
    /// so a range that looks idle may be led by a live node whose report is missing.
    /// </summary>
    public static string? FindDoubtOn(string node, RangeStatus status, Func<string, bool> isLive) =>
        status is { Family: KeyspaceFamily.Strong, Leader: null }
        && VotersOf(status).Any(voter => voter.Node == node)
        && VotersOf(status).FirstOrDefault(voter => voter.State == ReplicaState.Unreachable && isLive(voter.Node))
            is { } silent
            ? $"node {silent.Node} does not respond, and may lead {NameOf(status)}"
            : null;

    private static IEnumerable<(ReplicaStatus Voter, string Text)> Problems(RangeStatus status, RangeReports together)
    {
        foreach (var (voter, (_, report)) in VotersOf(status).Zip(together.Voters))
        {
            var problem =
                !RangeStatusBuilder.Works(voter) ? voter.Detail ?? $"it is {voter.State}"
                : together.ProgressOf(report!) != FollowerProgress.Current ? "no leader has confirmed that it keeps up"
                : null;
            if (problem is not null)
                yield return (voter, $"the replica of {NameOf(status)} on node {voter.Node}: {problem}");
        }
    }

    private static IEnumerable<ReplicaStatus> VotersOf(RangeStatus status) =>
        status.Replicas.Where(replica => replica.Role != ReplicaRole.Reader);

    private static string NameOf(RangeStatus status) =>
        $"range {status.Descriptor.Id} of keyspace '{status.Descriptor.Keyspace}'";
}
