using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Jobs.Recovery;

/// <summary>
/// Finds the eventual partitions that have a damaged replica and no sound one, and so cannot mend themselves. Pure.
/// </summary>
/// <param name="snapshot">The catalog.</param>
/// <param name="replicas">What the live nodes report.</param>
/// <param name="mayReturn">Whether a node is down, and the operator does not call it lost.</param>
internal sealed class StrandedPartitions(
    CatalogSnapshot snapshot,
    ILookup<RangeId, (string Node, ReplicaReport Report)> replicas,
    Func<string, bool> mayReturn
)
{
    public static IEnumerable<string> Warn(List<StrandedRange> stranded)
    {
        if (stranded is [])
            yield break;
        yield return "Eventual partitions lose the writes that only their damaged files have, "
            + "and each key that these may have changed. The nodes keep the old files in ranges/ID.aside-*.";
        yield return "Such a partition serves no reads until all its nodes are up.";
        if (stranded.Exists(each => each.Source is null))
            yield return "Eventual partitions of which no replica can be read begin empty.";
    }

    /// <summary>
    /// Returns each with its damaged replicas as the lost ones. Its source is one of those that can still read keys.
    /// </summary>
    /// <param name="keyspace">Only this one; null for all.</param>
    /// <exception cref="GrainDbException">A replica that cannot be asked may be sound.</exception>
    public List<StrandedRange> Find(string? keyspace) =>
        [
            .. snapshot
                .Ranges.Where(range =>
                    (keyspace ?? range.Keyspace) == range.Keyspace
                    && snapshot.FindActive(range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Eventual }
                )
                .OrderBy(range => range.Id.Value)
                .Select(Judge)
                .OfType<StrandedRange>(),
        ];

    private static GrainDbException Refusal(string detail) => new(Failure.NotApplied(ErrorCode.Unavailable, detail));

    private static bool IsSound(ReplicaReport? report) =>
        report
            is { IsDamagedPartition: false, State: not (ReplicaState.Broken or ReplicaState.Recovering) }
                and not { Eventual.NeedsRepair: true };

    private StrandedRange? Judge(RangeDescriptor range)
    {
        var members = range.Replicas.Select(replica => (Replica: replica, Report: ReportOf(range, replica))).ToList();
        var damaged = members.FindAll(each => each.Report is { IsDamagedPartition: true });
        if (damaged is [] || members.Exists(each => IsSound(each.Report)))
            return null;
        foreach (var (replica, report) in members.Except(damaged))
        {
            if (mayReturn(replica.Node))
                throw Refusal(
                    $"node {replica.Node} is down, and may have a sound replica of partition {range.Id}; "
                        + "start it, or name it as lost"
                );
            if (report is { State: ReplicaState.Broken })
                throw Refusal($"partition {range.Id} may have a sound replica, which is not in use: {report.Detail}");
        }

        // An only replica keeps what remains of its damaged log, and reports the last record of that.
        var source = members is [{ Report: { State: ReplicaState.Broken, Lsn.Value: > 0 } } only]
            ? only
            : members.Find(each =>
                each.Report is { State: not ReplicaState.Broken } and not { Eventual.IsJoined: false }
            );
        return new(
            range,
            damaged.ConvertAll(each => each.Replica),
            source.Report is null
                ? null
                : new(
                    range.Id,
                    source.Replica,
                    Epoch.Zero,
                    Lsn.Zero, // it may take writes, and these must not change the plan
                    Timestamp.Zero,
                    RangeConfiguration.Unknown,
                    CanVote: false,
                    []
                )
        );
    }

    private ReplicaReport? ReportOf(RangeDescriptor range, ReplicaDescriptor replica) =>
        replicas[range.Id].Select(each => each.Report).FirstOrDefault(report => report.Replica == replica.Id);
}
