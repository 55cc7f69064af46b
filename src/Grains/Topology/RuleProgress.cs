using GrainDb.Grains.Meta;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Topology;

/// <summary>How far the ranges are from their rules. Pure.</summary>
internal static class RuleProgress
{
    /// <summary>The ranges that are still to be split at a prefix.</summary>
    public static IEnumerable<RangeDescriptor> FindUncut(MetaSnapshot snapshot) =>
        WithRegions(snapshot).Where(map => map.Keyspace.Regions!.Rules.Count > 0).SelectMany(map => map.Ranges.Where(range => map.CutsInside(range).Length > 0));

    /// <summary>
    /// Whether the keyspaces of an operation are where their rules say, and the replicas that they left are deleted. Lost nodes are not waited for: they delete theirs when they
    /// are back.
    /// </summary>
    public static bool IsDone(MetaSnapshot snapshot, OperationRow operation) =>
        WithRegions(snapshot).Where(map => operation.Covers(map.Keyspace.Name)).All(map => map.Ranges.All(range => HasArrived(snapshot, map, range)))
        && !PlacementPlanner.PlanRules(snapshot, _ => default).Exists(planned => operation.Covers(planned.Range.Keyspace));

    /// <summary>The visible keyspaces that name regions.</summary>
    public static IEnumerable<KeyspaceMap> WithRegions(MetaSnapshot snapshot) =>
        snapshot.KeyspaceRows.Where(row => row is { State: KeyspaceState.Active, Keyspace.Regions: not null }).Select(row => snapshot.FindKeyspace(row.Keyspace.Name)!);

    private static bool HasArrived(MetaSnapshot snapshot, KeyspaceMap map, RangeDescriptor range)
    {
        if (map.CutsInside(range).Length > 0 || snapshot.FindSplit(range.Id) is not null)
            return false;
        if (snapshot.FindMove(range.Id) is { } move && !(move.IsReached && (move.Leaving ?? []).All(replica => snapshot.IsGone(replica.Node))))
            return false;
        var regions = range.Nodes.Select(snapshot.RegionOf).ToList();
        return map.Keyspace.Family == KeyspaceFamily.Eventual
            ? regions.ToHashSet(StringComparer.Ordinal).SetEquals(map.Keyspace.Regions!.Copies)
            : snapshot.RuleOf(range) is { } rule && regions[0] == rule.Home && (rule.Survive == Survival.Region || regions.TrueForAll(region => region == rule.Home));
    }
}
