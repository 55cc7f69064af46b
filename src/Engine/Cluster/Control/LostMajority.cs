using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Control;

/// <summary>What is known of a node.</summary>
/// <param name="Absence">Why it cannot help, such as <c>is down</c>; null if it may.</param>
/// <param name="Replicas">Its replicas; null without a report.</param>
internal readonly record struct NodeFacts(string? Absence, IReadOnlyDictionary<RangeId, ReplicaReport>? Replicas)
{
    /// <inheritdoc cref="NodeReport.IsDiskFull"/>
    public bool IsDiskFull { get; init; }

    /// <summary>What its disk has free; null if that is unknown.</summary>
    public long? FreeBytes { get; init; }

    public static NodeFacts Down => new("is down", null);

    public static NodeFacts Silent => new("does not respond", null);
}

/// <summary>
/// Tells an operator which voters a strong range lacks for a majority, and what helps. Pure. The range's row and the
/// reports may be outdated, so no safety rule may depend on it.
/// </summary>
internal static class LostMajority
{
    /// <summary>Null if a majority may be there.</summary>
    /// <param name="snapshot">The catalog, which knows whether the range is new; null if there is none.</param>
    /// <param name="factsOf">What is known of each node.</param>
    public static string? Explain(RangeDescriptor range, CatalogSnapshot? snapshot, Func<string, NodeFacts> factsOf)
    {
        var lost = range.Replicas.Select(Problem).OfType<string>().ToList();
        var left = range.Replicas.Length - lost.Count;
        if (lost.Count == 0 || left * 2 > range.Replicas.Length)
            return null;
        if (snapshot is not null && AwaitsFirstVoter(snapshot, range, factsOf(range.Replicas[0].Node)))
            return $"range {range.Id} of keyspace '{range.Keyspace}' comes from a recovery or a forced failover, "
                + $"and has no voter until node {range.Replicas[0].Node} has filled it. "
                + "If that does not end, see that node's log, and start it with the data directory that it had. "
                + "If that is lost, see `graindb recover`";
        var otherwise =
            range.Id == RangeId.Meta ? "stop the other nodes, and see `graindb recover --help`"
            : left > 0 ? "`graindb recover` goes on from what is left, which consistency=eventual reads"
            : Array.Exists(range.Replicas, HasOlderRecords)
                ? "`graindb recover` goes on from what these replicas have, and its preview says how much that is. "
                    + "After damage to the journal or a log, the range keeps its checkpoint and what is sound after it"
            : "`graindb recover` lets the range begin empty; or restore a backup under another name";
        return $"range {range.Id} of keyspace '{range.Keyspace}' has {left} of its {range.Replicas.Length} voters, "
            + $"and needs {(range.Replicas.Length / 2) + 1}: {string.Join(", ", lost)}. "
            + $"Start those nodes with the data directories that have these replicas. "
            + $"If that is impossible, {otherwise}";

        bool HasOlderRecords(ReplicaDescriptor voter) =>
            factsOf(voter.Node).Replicas?.GetValueOrDefault(range.Id)
                is { State: ReplicaState.Recovering, IsUnfilled: false } report
            && report.Replica == voter.Id;

        string? Problem(ReplicaDescriptor voter)
        {
            var (absence, replicas) = factsOf(voter.Node);
            if (absence is not null)
                return $"node {voter.Node} {absence}";
            if (replicas is null)
                return null;
            if (replicas.GetValueOrDefault(range.Id) is not { } report || report.Replica != voter.Id)
                return $"node {voter.Node} runs without its replica {voter.Id}";
            return report.State switch
            {
                ReplicaState.Broken => $"the replica on node {voter.Node} is broken",
                ReplicaState.Recovering when !report.IsUnfilled => $"the replica on node {voter.Node} has lost records",
                ReplicaState.Recovering when snapshot?.FindSplitInto(range.Id) is null =>
                    $"the replica on node {voter.Node} has not been filled",
                _ => null,
            };
        }
    }

    /// <summary>Whether the range is a successor whose only voter is unfilled, or has yet to be created.</summary>
    private static bool AwaitsFirstVoter(CatalogSnapshot snapshot, RangeDescriptor range, NodeFacts node) =>
        range.Replicas is [var only]
        && node.Replicas is { } replicas
        && (replicas.GetValueOrDefault(range.Id)?.IsUnfilled ?? snapshot.FindMove(range.Id) is { IsReached: false })
        && snapshot.Successions.Any(row => row.First == only.Id);
}
