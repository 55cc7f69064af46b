using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Planning;

/// <summary>
/// Where a new lease goes. The lease of a lock must survive all that its key survives, or nothing could free the key.
/// So it goes to a keyspace of leases with the home, the survival and the voters of that key. Pure.
/// </summary>
/// <param name="Prefix">What the lease's id has before its colon; null for nothing. It names the keyspace.</param>
/// <param name="Keyspace">The keyspace, as it is created if it does not exist.</param>
internal sealed record LeaseHome(string? Prefix, KeyspaceDescriptor Keyspace)
{
    /// <summary>Leaves room for the rest of a prefix that is its keyspace's name unchanged.</summary>
    private const int RegionCharacters = 16;

    /// <summary>The home of a region's plain leases; null names the first region.</summary>
    public static LeaseHome OfRegion(string? region) => new(region, SystemKeyspaces.LeasesKeyspace(region));

    /// <summary>The home of a lease for a key; null unless the snapshot has such a strong keyspace.</summary>
    /// <remarks>
    /// Failovers and operators move keyspaces of leases, so a name does not tell where one is. Its regions decide, and
    /// a new keyspace takes the first name that is free.
    /// </remarks>
    public static LeaseHome? OfKey(CatalogSnapshot snapshot, string keyspace, ReadOnlySpan<byte> key)
    {
        if (
            snapshot.FindActive(keyspace) is not { Keyspace.Family: KeyspaceFamily.Strong } map
            || SystemRegions.RegionsOf(snapshot, map)?.RuleFor(key) is not { } rule
        )
            return null;
        var voters = VotersFor(snapshot, map.Keyspace, rule);
        var fitting = snapshot
            .KeyspaceRows.Select(row => row.Keyspace)
            .Where(leases => SystemKeyspaces.HasLeases(leases.Name) && leases.ReplicationFactor >= voters)
            .Where(leases =>
                SystemRegions.RegionsOf(snapshot, snapshot.FindKeyspace(leases.Name)!) is { } regions
                && (regions.Home, regions.Survive) == (rule.Home, rule.Survive)
            )
            .OrderBy(leases => leases.Name, StringComparer.Ordinal)
            .SelectMany(leases => PrefixesOf(snapshot, leases.Name));
        var free = NewPrefixes(snapshot, rule, voters)
            .Where(each => snapshot.FindKeyspace(SystemKeyspaces.LeasesOf(each)) is null);
        var prefix = fitting.Concat(free).First();
        return prefix is null
            ? OfRegion(region: null)
            : new(
                prefix,
                SystemKeyspaces.LeasesKeyspace(prefix) with
                {
                    Regions = new() { Home = rule.Home, Survive = rule.Survive },
                    ReplicationFactor = voters,
                }
            );
    }

    /// <summary>
    /// The key's voters if they are more than the default. A forced failover can leave a keyspace in a home with fewer
    /// nodes than its factor. The key then has fewer voters, and no new keyspace could get more.
    /// </summary>
    private static int VotersFor(CatalogSnapshot snapshot, KeyspaceDescriptor keyspace, HomeRule rule)
    {
        var voters = keyspace.ReplicationFactor;
        if (voters > KeyspaceRules.DefaultReplicationFactor && rule.Survive == Survival.Node)
            voters = Math.Min(voters, RegionRings.Of(snapshot).CountActive(rule.Home));
        return voters > KeyspaceRules.DefaultReplicationFactor ? voters : KeyspaceDescriptor.DefaultReplicationFactor;
    }

    /// <summary>The prefixes that name a keyspace. The name of a long region is not in that of its keyspace.</summary>
    private static IEnumerable<string?> PrefixesOf(CatalogSnapshot snapshot, string keyspace) =>
        keyspace == SystemKeyspaces.Leases
            ? new string?[] { null }
            : snapshot
                .Regions.Append<string?>(keyspace[(SystemKeyspaces.Leases.Length + 1)..])
                .Where(prefix => SystemKeyspaces.LeasesOf(prefix) == keyspace);

    /// <summary>First the keyspaces that plain grants would create with the same regions.</summary>
    private static IEnumerable<string?> NewPrefixes(CatalogSnapshot snapshot, HomeRule rule, int voters)
    {
        var hasDefaultVoters = voters == KeyspaceDescriptor.DefaultReplicationFactor;
        if (rule.Survive == Survival.Node && hasDefaultVoters)
        {
            if (RegionRules.RegionForNew(snapshot, SystemKeyspaces.Leases, rule.Home) == rule.Home)
                yield return null;
            yield return rule.Home;
        }

        var home = string.Concat(rule.Home.Take(RegionCharacters).Select(char.ToLowerInvariant));
        var survives = rule.Survive == Survival.Node ? "node" : "region";
        var name = hasDefaultVoters ? $"{home}.{survives}" : FormattableString.Invariant($"{home}.{survives}{voters}");
        yield return name;
        for (var number = 2; number <= KeyspaceLimits.MaxKeyspaces + 1; number++)
            yield return FormattableString.Invariant($"{name}.{number}");
    }
}
