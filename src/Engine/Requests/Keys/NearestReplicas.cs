using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Keys;

/// <summary>Orders the live replicas of a range by their distance from a node. Pure.</summary>
internal static class NearestReplicas
{
    /// <summary>
    /// The node's own replica; else a live one in its region; else the first live one, voters before readers. Null if
    /// none is up.
    /// </summary>
    public static string? First(CatalogSnapshot snapshot, RangeDescriptor range, string node, Func<string, bool> isLive)
    {
        if ((range.On(node) ?? range.ReaderOn(node)) is not null)
            return node;
        var up = Live(range, isLive);
        var region = snapshot.Regions.Count > 1 ? snapshot.RegionOf(node) : null;
        return (region is null ? null : up.FirstOrDefault(name => snapshot.RegionOf(name) == region))
            ?? up.FirstOrDefault();
    }

    /// <summary>The nodes of all live replicas, voters before readers.</summary>
    public static IEnumerable<string> Live(RangeDescriptor range, Func<string, bool> isLive) =>
        range.AllReplicas.Select(replica => replica.Node).Where(isLive);

    /// <summary>Whether the node's region has a replica of a range whose preferred leader is elsewhere.</summary>
    public static bool IsNearerThanLeader(CatalogSnapshot snapshot, RangeDescriptor range, string node) =>
        snapshot.Regions.Count > 1
        && snapshot.RegionOf(node) is { } region
        && snapshot.RegionOf(range.Replicas[0].Node) != region
        && range.AllReplicas.Any(replica => snapshot.RegionOf(replica.Node) == region);
}
