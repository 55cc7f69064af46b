using GrainDb.Engine.Catalog;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Planning;

/// <summary>
/// The regions that the database gives its own keyspaces as regions come and go. Their homes stay. Pure.
/// </summary>
internal static class SystemRegions
{
    /// <summary>
    /// The catalog survives any region if there are three, witnesses included. Otherwise all its voters are at home.
    /// </summary>
    /// <returns>The same instance if nothing changes.</returns>
    public static KeyspaceDescriptor OfMeta(CatalogSnapshot snapshot, KeyspaceMap map, RegionRings rings)
    {
        var keyspace = map.Keyspace;
        var survive =
            rings.DataRegions.Count + rings.WitnessRegions.Count >= RegionPlacement.RegionsToSurvive
                ? Survival.Region
                : Survival.Node;
        if (survive == (keyspace.Regions?.Survive ?? Survival.Node) || RegionsOf(snapshot, map) is not { } regions)
            return keyspace;
        return keyspace with
        {
            Regions = regions with { Survive = survive },
            ReplicationFactor = Math.Max(keyspace.ReplicationFactor, RegionPlacement.RegionsToSurvive),
            Generation = keyspace.Generation + 1,
        };
    }

    /// <summary>The system keyspaces whose regions should change, as they should be.</summary>
    /// <param name="snapshot">What is.</param>
    /// <param name="areLinked">
    /// Whether the regions are Orleans clusters of their own. Only then can one go on alone, for which it needs
    /// readers.
    /// </param>
    public static IEnumerable<KeyspaceDescriptor> FindChanges(
        CatalogSnapshot snapshot,
        RegionRings rings,
        bool areLinked
    )
    {
        foreach (
            var row in snapshot.KeyspaceRows.Where(row =>
                row is { State: KeyspaceState.Active, Keyspace.Family: KeyspaceFamily.Strong }
                && SystemNames.HasOwnData(row.Keyspace.Name)
            )
        )
        {
            var map = snapshot.FindKeyspace(row.Keyspace.Name)!;
            var wanted =
                map.Keyspace.Name == SystemKeyspaces.Meta ? OfMeta(snapshot, map, rings)
                : areLinked ? WithReaders(snapshot, map, rings)
                : map.Keyspace;
            if (!ReferenceEquals(wanted, map.Keyspace))
                yield return wanted;
        }
    }

    /// <summary>The regions of a strong keyspace. If it names none, it is at home where it is.</summary>
    public static KeyspaceRegions? RegionsOf(CatalogSnapshot snapshot, KeyspaceMap map) =>
        map.Keyspace.Regions
        ?? (RegionRules.RegionOf(snapshot, map) is { } region ? new KeyspaceRegions { Home = region } : null);

    private static KeyspaceDescriptor WithReaders(CatalogSnapshot snapshot, KeyspaceMap map, RegionRings rings)
    {
        if (RegionsOf(snapshot, map) is not { IsPinned: false } regions)
            return map.Keyspace;
        var wanted = regions with { Readers = [.. rings.DataRegions.Where(region => region != regions.Home)] };
        return RegionRules.Same(wanted, regions)
            ? map.Keyspace
            : map.Keyspace with
            {
                Regions = wanted,
                Generation = map.Keyspace.Generation + 1,
            };
    }
}
