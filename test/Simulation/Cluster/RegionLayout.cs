using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Simulation.Cluster;

/// <summary>
/// Where nodes and voters are in a run with regions: nodes 1 to 3 in the first region, 4 to 6 in the second, 7 to 9 in
/// the third.
/// </summary>
internal static class RegionLayout
{
    public const int Regions = 3;
    public const int NodesPerRegion = 3;

    /// <summary>The region of each node.</summary>
    public static string[] OfNodes { get; } =
    [.. Enumerable.Range(0, Regions * NodesPerRegion).Select(place => NameOf(place / NodesPerRegion))];

    public static string NameOf(int region) => $"region{region}";

    /// <summary>At home 0 they agree with <see cref="VotersOf"/>. Each region without a voter gets a reader.</summary>
    public static KeyspaceRegions RulesOf(Profile profile, int home) =>
        new()
        {
            Home = NameOf(home),
            Readers = [NameOf((home + 1) % Regions), NameOf((home + 2) % Regions)],
            Rules = profile is { Voters: > 1, Ranges: > 2 }
                ? [new($"{SimulatedRange.LetterOf(1)}", NameOf(0)) { Survive = Survival.Region }]
                : [],
        };

    /// <summary>
    /// The places of a range's first voters. The middle one of three survives a region, with a voter in each. The
    /// others have all voters at home.
    /// </summary>
    public static IEnumerable<int> VotersOf(int range, Profile profile) =>
        Enumerable
            .Range(0, profile.Voters)
            .Select(voter =>
                range == 1 && profile.Ranges > 2 ? (voter * NodesPerRegion) + 1 : (voter + range) % NodesPerRegion
            );
}
