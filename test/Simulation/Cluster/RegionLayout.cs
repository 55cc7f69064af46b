namespace GrainDb.Simulation.Cluster;

/// <summary>
/// Where nodes and voters are in a run with regions: nodes 1 to 3 in the first region, 4 to 6 in the second, 7 to 9 in
/// the third.
/// </summary>
internal static class RegionLayout
{
    public const int Regions = 3;
    public const int NodesPerRegion = 3;

    /// <summary>The region of a node, from zero; null for a client.</summary>
    public static int? RegionOf(string process) =>
        process.StartsWith("node", StringComparison.Ordinal) ? (process[^1] - '1') / NodesPerRegion : null;

    /// <summary>
    /// The places of a range's first voters. Every other range survives a region, with a voter in each. The others have
    /// all voters at home.
    /// </summary>
    public static IEnumerable<int> VotersOf(int range) =>
        range % 2 == 0
            ? Enumerable.Range(range % Regions * NodesPerRegion, NodesPerRegion)
            : Enumerable.Range(0, Regions).Select(region => (region * NodesPerRegion) + (range % NodesPerRegion));
}
