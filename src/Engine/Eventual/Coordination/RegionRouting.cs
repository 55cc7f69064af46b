using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Eventual;

/// <summary>Chooses the region and the replicas that coordinate a request. Pure.</summary>
internal static class RegionRouting
{
    /// <summary>Round trips that differ by less count as equal.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Orders regions by distance. Those that are about as near as the nearest keep their order. So the nodes of a
    /// region all choose the same one, and their clients read what they wrote.
    /// </summary>
    /// <param name="regions">The regions of a keyspace.</param>
    /// <param name="roundTripTo">The round trip to a region; null if it is not known.</param>
    public static IEnumerable<string> ByDistance(IEnumerable<string> regions, Func<string, TimeSpan?> roundTripTo)
    {
        var distances = regions.Select(region => (Region: region, RoundTrip: roundTripTo(region))).ToList();
        var near = distances.Min(distance => distance.RoundTrip) + Tolerance;
        foreach (
            var (region, _) in distances.OrderBy(distance =>
                distance.RoundTrip <= near ? TimeSpan.Zero : distance.RoundTrip ?? TimeSpan.MaxValue
            )
        )
            yield return region;
    }

    /// <summary>
    /// Returns the region that serves the requests of a node: its own if that has members, otherwise the first
    /// preferred one that has some and can be reached. A region whose replicas are still joining serves nobody.
    /// </summary>
    /// <param name="configuration">The partition's replicas.</param>
    /// <param name="own">The region of the node that was asked.</param>
    /// <param name="preferred">Other regions, the best first. Regions that it does not name come last.</param>
    /// <param name="unreachableRegionOf">
    /// The region of a node if no node of that region answers; otherwise null.
    /// </param>
    public static string Choose(
        PartitionConfiguration configuration,
        string own,
        IEnumerable<string> preferred,
        Func<string, string?> unreachableRegionOf
    )
    {
        if (
            configuration.Regions is null
            || Array.Exists(configuration.Members, member => configuration.RegionOf(member.Node) == own)
        )
            return own;
        var nodes = configuration.Members.ToLookup(
            member => configuration.RegionOf(member.Node),
            member => member.Node,
            StringComparer.Ordinal
        );
        return preferred
            .Concat(nodes.Select(region => region.Key).Order(StringComparer.Ordinal))
            .Where(nodes.Contains)
            .OrderBy(region => unreachableRegionOf(nodes[region].First()) is not null)
            .First();
    }

    /// <summary>
    /// Returns the replicas that may coordinate a request, in order: those of the serving region, and after them the
    /// others unless the level is local.
    /// </summary>
    /// <param name="configuration">The partition's replicas.</param>
    /// <param name="region">The serving region.</param>
    /// <param name="level">The level of the request.</param>
    public static PartitionConfiguration Candidates(
        PartitionConfiguration configuration,
        string region,
        EventualLevel level
    )
    {
        return configuration.Regions is null || level.Kind == EventualLevelKind.Local
            ? configuration.Within(region)
            : configuration with
            {
                Members = [.. configuration.All.OrderBy(replica => configuration.RegionOf(replica.Node) != region)],
                Incoming = [],
            };
    }

    /// <summary>
    /// Refuses a request that cannot meet its level without a region that cannot be reached. Hints do not change that:
    /// they count only in their replica's region.
    /// </summary>
    /// <param name="configuration">The partition's replicas.</param>
    /// <param name="region">The serving region.</param>
    /// <param name="level">The level of the request.</param>
    /// <param name="unreachableRegionOf">
    /// The region of a node if no node of that region answers; otherwise null.
    /// </param>
    /// <returns>Null if the request can go on.</returns>
    public static Failure? Refusal(
        PartitionConfiguration configuration,
        string region,
        EventualLevel level,
        Func<string, string?> unreachableRegionOf
    )
    {
        var counted = level.Kind == EventualLevelKind.Local ? configuration.Within(region) : configuration;
        var away = counted
            .All.Where(replica => unreachableRegionOf(replica.Node) is not null)
            .ToDictionary(replica => replica.Id, replica => unreachableRegionOf(replica.Node));
        if (away.Count == 0 || Levels.IsMet(counted, level, id => !away.ContainsKey(id)))
            return null;
        var awayRegions = away.Values.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal);
        return Failure.NotApplied(
            ErrorCode.RegionUnreachable,
            $"this level needs replicas in {string.Join(" or ", awayRegions)}, where no node responds"
        );
    }
}
