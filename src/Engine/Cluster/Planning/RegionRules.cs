using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Planning;

/// <summary>What the regions of a keyspace may be, by themselves and in a database. Pure.</summary>
internal static class RegionRules
{
    /// <summary>Returns what is wrong with the regions in any database; null if nothing is.</summary>
    public static Failure? Check(KeyspaceDescriptor keyspace) =>
        keyspace.Regions is { } regions
        && (keyspace.Family == KeyspaceFamily.Eventual ? CopiesProblem(regions) : HomesProblem(keyspace, regions))
            is { } problem
            ? Invalid(problem)
            : null;

    /// <summary>
    /// Returns why a database cannot hold a keyspace with these regions and this replication factor; null if it can.
    /// </summary>
    public static Failure? CheckIn(CatalogSnapshot snapshot, KeyspaceDescriptor keyspace)
    {
        if (keyspace.Regions is not { } regions)
            return null;
        var rings = RegionRings.Of(snapshot);
        var rules = AllRules(regions).ToList();
        var problem = rules
            .SelectMany(rule => rule.Readers.Prepend(rule.Home))
            .Concat(regions.Copies)
            .Select(region => RegionProblem(rings, region, "regions"))
            .Concat(
                rules.Select(rule =>
                    rule.Survive == Survival.Region
                        ? SpreadProblem(rings, keyspace)
                        : SizeProblem(rings, keyspace, rule.Home)
                )
            )
            .Concat(regions.Copies.Select(region => SizeProblem(rings, keyspace, region)))
            .FirstOrDefault(found => found is not null);
        return problem is null ? null : Invalid(problem);
    }

    /// <summary>Returns why a region cannot hold data; null if it can.</summary>
    public static string? RegionProblem(RegionRings rings, string region, string member) =>
        rings.DataRegions.Contains(region, StringComparer.Ordinal) ? null
        : rings.WitnessRegions.Contains(region, StringComparer.Ordinal)
            ? $"{member}: {Quote(region)} is a witness, which holds no data; "
                + $"choose among {string.Join(", ", rings.DataRegions)}"
        : $"{member}: there is no region {Quote(region)} with an active node; "
            + $"choose among {string.Join(", ", rings.DataRegions)}";

    /// <summary>
    /// The replication factor of a keyspace that asks for none: 3, or fewer where the regions are small.
    /// </summary>
    public static int DefaultFactor(RegionRings rings, KeyspaceRegions regions) =>
        Math.Clamp(
            regions.Copies.Count > 0
                ? regions.Copies.Min(region => rings.CountActive(region))
                : AllRules(regions)
                    .Max(rule =>
                        rule.Survive == Survival.Region
                            ? RegionPlacement.RegionsToSurvive
                            : rings.CountActive(rule.Home)
                    ),
            1,
            KeyspaceRules.DefaultReplicationFactor
        );

    /// <summary>
    /// What a database can keep of the regions that a keyspace had elsewhere. Null if it has none of the homes, or of
    /// the regions of an eventual keyspace.
    /// </summary>
    /// <param name="rings">The database's regions.</param>
    /// <param name="regions">What the keyspace had.</param>
    /// <param name="otherHome">Takes the place of each home that is missing.</param>
    public static KeyspaceRegions? Within(RegionRings rings, KeyspaceRegions regions, string otherHome)
    {
        bool Exists(string region) => rings.DataRegions.Contains(region, StringComparer.Ordinal);
        var canSurvive = rings.DataRegions.Count >= RegionPlacement.RegionsToSurvive;
        var rules = AllRules(regions).ToList();
        if (
            rules.TrueForAll(rule =>
                rule.Readers.Append(rule.Home).All(Exists) && (canSurvive || rule.Survive == Survival.Node)
            ) && regions.Copies.All(Exists)
        )
            return regions;
        if (!rules.Exists(rule => Exists(rule.Home)))
            return regions.Copies.Any(Exists) ? regions with { Copies = [.. regions.Copies.Where(Exists)] } : null;
        var kept = rules
            .Select(rule =>
                rule with
                {
                    Home = Exists(rule.Home) ? rule.Home : otherHome,
                    Survive = canSurvive ? rule.Survive : Survival.Node,
                }
            )
            .Select(rule =>
                rule with
                {
                    Readers = [.. rule.Readers.Where(reader => reader != rule.Home && Exists(reader))],
                }
            )
            .ToList();
        return regions with
        {
            Home = kept[0].Home,
            Survive = kept[0].Survive,
            Readers = kept[0].Readers,
            Rules = kept[1..],
        };
    }

    /// <summary>The rule of all other keys, and then those with a prefix. An eventual keyspace has none.</summary>
    public static IEnumerable<HomeRule> AllRules(KeyspaceRegions regions) =>
        regions.Home is null
            ? []
            : regions.Rules.Prepend(
                new HomeRule("", regions.Home) { Survive = regions.Survive, Readers = regions.Readers }
            );

    /// <summary>
    /// The region of a new keyspace that names none. The database's own keyspaces are at home with the catalog,
    /// whichever node creates them.
    /// </summary>
    /// <remarks>While that region is lost, they go to the first one that is not.</remarks>
    public static string RegionForNew(CatalogSnapshot snapshot, string keyspace, string ownRegion)
    {
        var isOwn =
            keyspace.StartsWith("system.", StringComparison.Ordinal)
            || keyspace is SystemKeyspaces.Default or SystemKeyspaces.Cache;
        var first = snapshot
            .Regions.Prepend(snapshot.FindKeyspace(SystemKeyspaces.Meta)?.Keyspace.Regions?.Home ?? "")
            .FirstOrDefault(region =>
                snapshot.Rings.GetValueOrDefault(region)?.Nodes.Any(node => !snapshot.Lost.Contains(node.Name)) == true
            );
        return isOwn || !snapshot.Rings.ContainsKey(ownRegion) ? first ?? ownRegion : ownRegion;
    }

    /// <summary>The region of a keyspace that names none: where it is.</summary>
    public static string? RegionOf(CatalogSnapshot snapshot, KeyspaceMap map) =>
        map.Ranges is [var first, ..] ? snapshot.RegionOf(first.Replicas[0].Node) : null;

    /// <summary>
    /// Whether two keyspaces keep their data in the same places. The order of rules and regions does not matter.
    /// </summary>
    public static bool Same(KeyspaceRegions? left, KeyspaceRegions? right)
    {
        static bool SameSet(IEnumerable<string> one, IEnumerable<string> other) =>
            one.ToHashSet(StringComparer.Ordinal).SetEquals(other);
        static bool SameRule(HomeRule one, HomeRule other) =>
            (one.Prefix, one.Home, one.Survive) == (other.Prefix, other.Home, other.Survive)
            && SameSet(one.Readers, other.Readers);
        if (left is null || right is null)
            return left is null && right is null;
        return SameSet(left.Copies, right.Copies)
            && AllRules(left).Count() == AllRules(right).Count()
            && AllRules(left).All(rule => AllRules(right).Any(other => SameRule(rule, other)));
    }

    private static string? CopiesProblem(KeyspaceRegions regions) =>
        regions is not { Home: null, Survive: Survival.Node, Readers: [], Rules: [], Copies: [_, ..] }
            ? "regions: an eventual keyspace has no home; "
                + "give a list of the regions that hold its keys, such as [\"eu\",\"us\"]"
        : FindTwice(regions.Copies) is { } twice ? $"regions: {Quote(twice)} is named twice"
        : null;

    private static string? HomesProblem(KeyspaceDescriptor keyspace, KeyspaceRegions regions)
    {
        if (regions.Home is null || regions.Copies.Count > 0)
            return "regions: a strong keyspace needs a home, such as {\"home\":\"eu\"}; "
                + "a list of regions is for eventual keyspaces";
        if (regions.Rules.Count > KeyspaceLimits.MaxRules)
            return $"regions.rules has {regions.Rules.Count} rules; the limit is {KeyspaceLimits.MaxRules}";
        if (regions.Rules.Count > 0 && keyspace.IsSystem)
            return "regions.rules: the ranges of a system keyspace are not split, so it has one home";
        if (regions.Rules.Count > 0 && keyspace.Partitioning != KeyspacePartitioning.Range)
            return "regions.rules: only with partitioning 'range'; "
                + "hashing spreads the keys of a prefix over all ranges";
        if (FindTwice(regions.Rules.Select(rule => rule.Prefix)) is { } twice)
            return $"regions.rules: the prefix {Quote(twice)} has two rules";
        return regions
            .Rules.Select((rule, index) => PrefixProblem(rule.Prefix, $"regions.rules[{index}]"))
            .Concat(
                AllRules(regions)
                    .Select((rule, index) => RuleProblem(rule, index == 0 ? "regions" : $"regions.rules[{index - 1}]"))
            )
            .FirstOrDefault(found => found is not null);
    }

    private static string? PrefixProblem(string prefix, string member) =>
        Encoding.UTF8.GetBytes(prefix) is var bytes && bytes.Length is 0 or > KeyspaceLimits.MaxPrefixBytes
            ? $"{member}.prefix has {bytes.Length} bytes; it must have 1 to {KeyspaceLimits.MaxPrefixBytes}"
        : Encoding.UTF8.GetString(bytes) != prefix ? $"{member}.prefix is not valid Unicode"
        : null;

    private static string? RuleProblem(HomeRule rule, string member) =>
        !Enum.IsDefined(rule.Survive) ? $"{member}.survive is {(int)rule.Survive}; it must be node or region"
        : rule.Readers.Contains(rule.Home, StringComparer.Ordinal)
            ? $"{member}.readers names the home {Quote(rule.Home)}, whose voters serve reads already"
        : FindTwice(rule.Readers) is { } twice ? $"{member}.readers names {Quote(twice)} twice"
        : null;

    private static string? SpreadProblem(RegionRings rings, KeyspaceDescriptor keyspace)
    {
        if (rings.DataRegions.Count < RegionPlacement.RegionsToSurvive)
            return "survive 'region' needs three regions that hold data, "
                + $"and the database has {rings.DataRegions.Count}: {string.Join(", ", rings.DataRegions)}";
        var factor = keyspace.ReplicationFactor;
        return
            factor == KeyspaceDescriptor.DefaultReplicationFactor
            || RegionPlacement.CanSpread(factor, rings.DataRegions.Select(region => rings.CountActive(region)))
            ? null
            : $"replicationFactor {factor}: with survive 'region' each region must hold fewer than half of the voters, "
                + "and these regions cannot; use 3";
    }

    private static string? SizeProblem(RegionRings rings, KeyspaceDescriptor keyspace, string region) =>
        keyspace.ReplicationFactor > rings.CountActive(region)
            ? $"replicationFactor {keyspace.ReplicationFactor}: "
                + $"region {region} has {rings.CountActive(region)} active nodes, and each replica needs one of its own"
            : null;

    private static string? FindTwice(IEnumerable<string> names) =>
        names.CountBy(name => name, StringComparer.Ordinal).FirstOrDefault(name => name.Value > 1).Key;

    private static string Quote(string text) =>
        text.Length <= KeyspaceLimits.MaxPrefixBytes
            ? $"'{text}'"
            : $"'{string.Concat(text.EnumerateRunes().Take(KeyspaceLimits.MaxPrefixBytes))}…'";

    private static Failure Invalid(string detail) => Failure.NotApplied(ErrorCode.InvalidRequest, detail);
}
