using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Planning;

/// <summary>How far the ranges are from their rules. Pure.</summary>
internal static class RuleProgress
{
    /// <summary>The ranges that are still to be split at a prefix.</summary>
    public static IEnumerable<RangeDescriptor> FindUncut(CatalogSnapshot snapshot) =>
        WithRegions(snapshot)
            .Where(map => map.Keyspace.Regions!.Rules.Count > 0)
            .SelectMany(map => map.Ranges.Where(range => map.CutsInside(range).Length > 0));

    /// <summary>
    /// Whether the keyspaces of an operation are where their rules say, and the replicas that they left are deleted.
    /// Lost nodes are not waited for: they delete theirs when they are back.
    /// </summary>
    public static bool IsDone(CatalogSnapshot snapshot, OperationRow operation) =>
        WithRegions(snapshot)
            .Where(map => operation.Covers(map.Keyspace.Name))
            .All(map => map.Ranges.All(range => HasArrived(snapshot, map, range)))
        && !PlacementPlanner
            .PlanRules(snapshot, _ => default)
            .Exists(planned => operation.Covers(planned.Range.Keyspace));

    /// <summary>
    /// The nodes that are down in the regions in which an operation's ranges are, or should be, while they have not
    /// arrived.
    /// </summary>
    public static List<string> FindDown(CatalogSnapshot snapshot, OperationRow operation, Func<string, bool> isLive)
    {
        var regions = WithRegions(snapshot)
            .Where(map => operation.Covers(map.Keyspace.Name))
            .SelectMany(
                map => map.Ranges.Where(range => !HasArrived(snapshot, map, range)),
                (map, range) =>
                    range
                        .Nodes.Select(snapshot.RegionOf)
                        .Concat(
                            RegionRules
                                .AllRules(map.Keyspace.Regions!)
                                .SelectMany(rule => rule.Readers.Append(rule.Home))
                        )
                        .Concat(map.Keyspace.Regions!.Copies)
            )
            .SelectMany(names => names)
            .ToHashSet(StringComparer.Ordinal);
        return
        [
            .. snapshot
                .Members.Where(node => regions.Contains(node.Region) && !isLive(node.Name))
                .Select(node => node.Name)
                .Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>
    /// A keyspace with readers in a region that would have no active node. The readers that the database gives its own
    /// keyspaces do not count.
    /// </summary>
    /// <param name="snapshot">What is.</param>
    /// <param name="emptied">Nodes that are to be drained.</param>
    public static (string Keyspace, string Region)? FindLastReaders(
        CatalogSnapshot snapshot,
        IReadOnlyCollection<string> emptied
    ) =>
        WithRegions(snapshot)
            .Where(map => !map.Keyspace.IsSystem || map.Keyspace.Regions!.IsPinned)
            .SelectMany(
                map => RegionRules.AllRules(map.Keyspace.Regions!).SelectMany(rule => rule.Readers),
                (map, region) => (Keyspace: map.Keyspace.Name, Region: region)
            )
            .Where(reader =>
                snapshot.Rings.GetValueOrDefault(reader.Region)?.Nodes.All(node => emptied.Contains(node.Name)) == true
            )
            .Cast<(string, string)?>()
            .FirstOrDefault();

    /// <summary>The visible keyspaces that name regions.</summary>
    public static IEnumerable<KeyspaceMap> WithRegions(CatalogSnapshot snapshot) =>
        snapshot
            .KeyspaceRows.Where(row => row is { State: KeyspaceState.Active, Keyspace.Regions: not null })
            .Select(row => snapshot.FindKeyspace(row.Keyspace.Name)!);

    private static bool HasArrived(CatalogSnapshot snapshot, KeyspaceMap map, RangeDescriptor range)
    {
        if (map.CutsInside(range).Length > 0 || snapshot.FindSplit(range.Id) is not null)
            return false;
        if (
            snapshot.FindMove(range.Id) is { } move
            && !(move.IsReached && (move.Leaving ?? []).All(replica => snapshot.IsGone(replica.Node)))
        )
            return false;
        var regions = range.Nodes.Select(snapshot.RegionOf).ToList();
        return map.Keyspace.Family == KeyspaceFamily.Eventual
            ? regions.ToHashSet(StringComparer.Ordinal).SetEquals(map.Keyspace.Regions!.Copies)
            : snapshot.RuleOf(range) is { } rule
                && regions[0] == rule.Home
                && (rule.Survive == Survival.Region || regions.TrueForAll(region => region == rule.Home))
                && HasReaders(snapshot, range, rule);
    }

    /// <summary>A region with a voter needs no reader, and one whose nodes are all lost is not waited for.</summary>
    private static bool HasReaders(CatalogSnapshot snapshot, RangeDescriptor range, HomeRule rule) =>
        (range.Readers ?? []).All(reader =>
            rule.Readers.Contains(snapshot.RegionOf(reader.Node), StringComparer.Ordinal)
        )
        && (range.EarlierCopies ?? []).All(copy =>
            snapshot.IsGone(copy.Replica.Node)
            || rule.Readers.Contains(snapshot.RegionOf(copy.Replica.Node), StringComparer.Ordinal)
        )
        && rule.Readers.All(region =>
            range.AllReplicas.Any(replica => snapshot.RegionOf(replica.Node) == region)
            || (snapshot.Rings.GetValueOrDefault(region)?.Nodes ?? []).All(node => snapshot.Lost.Contains(node.Name))
        );
}
