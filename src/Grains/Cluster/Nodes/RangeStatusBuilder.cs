using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Grains.Nodes;

/// <summary>Joins a range's descriptor with the reports of its nodes.</summary>
internal static class RangeStatusBuilder
{
    /// <summary>Adds what only the catalog knows. No range gets replicas while a node is too old for that.</summary>
    public static IEnumerable<RangeStatus> BuildAll(
        CatalogSnapshot snapshot,
        IEnumerable<RangeDescriptor> ranges,
        NodeReports reports
    )
    {
        var few = PlacementPlanner.FindFewReplicas(snapshot).ToHashSet(StringComparer.Ordinal);
        return ranges.Select(range =>
            Build(range, snapshot.FindKeyspace(range.Keyspace)?.Keyspace.Family ?? KeyspaceFamily.Strong, reports)
                .WithAnchorRegions(snapshot)
                .WithLeaderReason(snapshot) with
            {
                LacksReadersIn = FindRegionsWithoutCopy(snapshot, range, reports),
                HasFewReplicas = few.Contains(range.Keyspace),
                LacksReplicas = LacksReplicas(snapshot, range, few),
            }
        );
    }

    /// <summary>Whether a range has fewer than the usual three replicas, although its region has the nodes.</summary>
    /// <param name="snapshot">The catalog.</param>
    /// <param name="range">The range.</param>
    /// <param name="few">The keyspaces that have asked for fewer.</param>
    public static bool LacksReplicas(CatalogSnapshot snapshot, RangeDescriptor range, HashSet<string> few)
    {
        const int Usual = KeyspaceRules.DefaultReplicationFactor;
        return range.Replicas is [var first, ..] and { Length: < Usual }
            && !few.Contains(range.Keyspace)
            && snapshot.Rings.GetValueOrDefault(snapshot.RegionOf(first.Node) ?? "")?.Nodes.Count >= Usual;
    }

    public static RangeStatus Build(RangeDescriptor range, KeyspaceFamily family, NodeReports reports)
    {
        var together = new RangeReports(range, reports);
        var known = together.Voters;
        var (leading, leader) = together.Leader;
        // The leader's log has the valid configuration. Without a leader, take the one of the most advanced log.
        var configuration = leader?.Configuration
            ?? known
                .Select(pair => pair.Report)
                .Where(report => report?.Configuration is not null)
                .MaxBy(report => (report!.Epoch, report.Lsn))
                ?.Configuration;
        var readers = (range.Readers ?? []).Select(reader =>
            ToStatus(reader.Node, reports.Find(reader, range.Id), together) with
            {
                Id = reader.Id,
                Role = ReplicaRole.Reader,
            }
        );
        return new RangeStatus
        {
            Descriptor = range,
            Family = family,
            Leader = leading?.Node,
            Epoch = leader?.Epoch ?? default,
            Replicas =
            [
                .. known.Select(pair =>
                    ToStatus(pair.Replica.Node, pair.Report, together) with
                    {
                        Id = pair.Replica.Id,
                    }
                ),
                .. readers,
            ],
            Configuration = configuration,
            Keys = leader?.Keys ?? LargestOf(known, report => report.Keys),
            Bytes = leader?.Bytes ?? LargestOf(known, report => report.Bytes),
            Rate = leader?.Rate ?? 0,
            GcThreshold = leader?.GcThreshold ?? default,
            HotKey = leader?.HotKey,
            HotKeyShare = leader?.HotKeyShare ?? 0,
            Undecided = leader?.Undecided,
        };
    }

    /// <summary>A reader is complete if it has a snapshot to serve, and is not far behind.</summary>
    private static string[]? FindRegionsWithoutCopy(
        CatalogSnapshot snapshot,
        RangeDescriptor range,
        NodeReports reports
    )
    {
        if (
            range.Id == RangeId.Meta
            || snapshot.FindActive(range.Keyspace) is not { Keyspace.Family: KeyspaceFamily.Strong }
            || snapshot.RuleOf(range) is not { Readers.Count: > 0 } rule
        )
            return null;
        var together = new RangeReports(range, reports);
        var complete = (range.Readers ?? []).Where(reader =>
            reports.Find(reader, range.Id) is { Snapshot.IsZero: false } report
            && Works(ToStatus(reader.Node, report, together))
        );
        var covered = range.Replicas.Concat(complete).Select(replica => snapshot.RegionOf(replica.Node)).ToList();
        string[] lacking = [.. rule.Readers.Where(region => !covered.Contains(region))];
        return lacking.Length == 0 ? null : lacking;
    }

    /// <summary>Adds the regions of anchors, which a leader knows only by their ids.</summary>
    private static RangeStatus WithAnchorRegions(this RangeStatus status, CatalogSnapshot snapshot) =>
        status with
        {
            Undecided = status
                .Undecided?.Select(each =>
                    each with
                    {
                        AnchorRegion = snapshot.FindSuccessor(each.Anchor) is { } anchor
                            ? snapshot.RuleOf(anchor)?.Home
                            : null,
                    }
                )
                .ToArray(),
        };

    /// <summary>Adds the range's group of leaders, and why another node than its primary leads.</summary>
    private static RangeStatus WithLeaderReason(this RangeStatus status, CatalogSnapshot snapshot)
    {
        var range = status.Descriptor;
        var partners = range.ColocatedOn is null
            ? null
            : snapshot
                .LeaderGroups.First(group => group.Ranges.Contains(range.Id))
                .Ranges.Where(other => other != range.Id && snapshot.FindRange(other)?.ColocatedOn is not null)
                .ToArray();
        return status with { ColocatedWith = partners, LeaderReason = ExplainLeader(status, snapshot, partners) };
    }

    private static string? ExplainLeader(RangeStatus status, CatalogSnapshot snapshot, RangeId[]? partners)
    {
        var range = status.Descriptor;
        if (status.Leader is null || status.Leader == range.Replicas[0].Node)
            return null;
        if (status.Leader == range.ColocatedOn)
            return partners switch
            {
                [var only] => $"it commits together with range {only}",
                [_, ..] => $"it commits together with ranges {string.Join(", ", partners)}",
                _ => "it has lately committed together with other ranges",
            };
        if (snapshot.FindMove(range.Id) is { IsReached: false })
            return "it is moving to other nodes";
        var preferred = range.Candidates.First();
        return status.Replicas.Any(replica => replica.Node == preferred && Works(replica))
            ? $"node {preferred} has not taken over yet"
            : $"the replica on node {preferred} does not work";
    }

    public static bool IsUnhealthy(RangeStatus status) =>
        status.LacksReplicas || status.LacksReadersIn is not null || !status.Replicas.All(Works);

    public static bool Works(ReplicaStatus replica) => replica.State is ReplicaState.Idle or ReplicaState.Member;

    private static ReplicaStatus ToStatus(string node, ReplicaReport? report, RangeReports together)
    {
        if (report is null)
            return new ReplicaStatus(
                node,
                ReplicaRole.Follower,
                ReplicaState.Unreachable,
                default,
                0,
                "the node does not respond"
            );

        // A follower may have more records than the leader, from a former leader. It does not lag.
        var leader = together.Leader.Report;
        var lag =
            leader is null || report.State == ReplicaState.Idle || report.Lsn > leader.Lsn
                ? 0
                : (long)(leader.Lsn.Value - report.Lsn.Value);
        var status = new ReplicaStatus(node, report.Role, report.State, report.Lsn, lag, report.Detail)
        {
            Applied = report.Applied,
            Eventual = report.Eventual,
        };
        return Works(status) && together.ProgressOf(report) == FollowerProgress.Behind
            ? status with
            {
                State = ReplicaState.Behind,
                Detail = "it must catch up before it can help to commit",
            }
            : status;
    }

    /// <summary>
    /// The largest value among the replicas of an eventual partition, which may each lack something. Unknown for a
    /// strong range without a leader.
    /// </summary>
    private static long LargestOf(
        IEnumerable<(ReplicaDescriptor Replica, ReplicaReport? Report)> known,
        Func<ReplicaReport, long> figure
    ) =>
        known
            .Select(pair => pair.Report is { Eventual: not null } report ? figure(report) : -1)
            .DefaultIfEmpty(-1)
            .Max();
}
