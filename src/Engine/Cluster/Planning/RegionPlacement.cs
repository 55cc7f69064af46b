using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ring;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Planning;

/// <summary>Chooses the nodes of ranges on one ring, first choice first.</summary>
internal delegate IReadOnlyList<IReadOnlyList<string>> RingChoice(
    HashRing ring,
    IReadOnlyList<RingRange> ranges,
    int replicas
);

/// <summary>A range that is to be placed.</summary>
/// <param name="Range">Its position on the rings, and the nodes that hold it.</param>
/// <param name="Rule">
/// Its rule; null if it stays in the regions in which it is. The regions of an eventual keyspace count instead, if it
/// has any.
/// </param>
internal sealed record RuledRange(RingRange Range, HomeRule? Rule)
{
    /// <summary>The nodes of its readers. A reader that becomes a voter needs no copy.</summary>
    public IReadOnlyList<string> Readers { get; init; } = [];
}

/// <summary>The nodes that should hold a range, region by region.</summary>
/// <param name="Holders">The nodes that hold it now.</param>
/// <param name="Replicas">How many replicas it should have.</param>
/// <param name="Parts">The chosen nodes of each region, home first.</param>
internal sealed record RangeTarget(IReadOnlyList<string> Holders, int Replicas, (HashRing Ring, string[] Nodes)[] Parts)
{
    /// <summary>
    /// All nodes, preferred leader first. While the right regions have too few nodes, the range keeps replicas where it
    /// has them.
    /// </summary>
    public string[] Join() =>
        [.. Parts.SelectMany(part => part.Nodes).Union(Holders, StringComparer.Ordinal).Take(Replicas)];
}

/// <summary>
/// Decides the nodes of ranges from their rules and the rings of the regions, for new keyspaces and for the balancer.
/// Pure. First a range gets its number of replicas in each region, and then each region's ring chooses the nodes. Only
/// ranges that survive a region ever change their regions without a new rule.
/// </summary>
internal static class RegionPlacement
{
    /// <summary>The fewest regions of which any one can be lost.</summary>
    public const int RegionsToSurvive = 3;

    /// <summary>The most voters that a region may have, so that the others are a majority.</summary>
    public static int MostInRegion(int voters) => (voters - 1) / 2;

    /// <summary>Whether so many voters can be spread over regions with so many nodes.</summary>
    public static bool CanSpread(int voters, IEnumerable<int> nodes) =>
        nodes.Sum(count => Math.Min(count, MostInRegion(voters))) >= voters;

    /// <summary>Places ranges of one keyspace. The result has their order.</summary>
    public static RangeTarget[] Place(
        RegionRings rings,
        KeyspaceDescriptor keyspace,
        IReadOnlyList<RuledRange> ranges,
        RingChoice choose
    )
    {
        var isMeta = keyspace.Name == SystemKeyspaces.Meta;
        var shares = ranges.Select(range => SharesOf(rings, keyspace, range)).ToArray();
        var parts = shares.Select(share => new (HashRing Ring, string[] Nodes)[share.Regions.Count]).ToArray();
        var wishes = shares.SelectMany(
            (share, index) =>
                share.Regions.Select((part, place) => (Index: index, Place: place, part.Region, part.Replicas))
        );

        // Leaders are spread apart from the followers of other homes, so that each node gets its share of both.
        foreach (var group in wishes.GroupBy(wish => (wish.Region, wish.Replicas, IsHome: wish.Place == 0)))
        {
            var ring = rings.RingOf(group.Key.Region, isMeta);
            var chosen = choose(
                ring,
                [.. group.Select(wish => Within(rings, ring, group.Key.Region, ranges[wish.Index]))],
                group.Key.Replicas
            );
            foreach (var (wish, nodes) in group.Zip(chosen))
                parts[wish.Index][wish.Place] = (ring, [.. nodes]);
        }

        return
        [
            .. ranges.Select(
                (range, index) => new RangeTarget(range.Range.Replicas, shares[index].Replicas, parts[index])
            ),
        ];
    }

    /// <summary>The range as one region sees it.</summary>
    private static RingRange Within(RegionRings rings, HashRing ring, string region, RuledRange range) =>
        range.Range with
        {
            Replicas =
            [
                .. range
                    .Range.Replicas.Where(name => rings.RegionOf(name) == region)
                    .Union(range.Readers.Where(name => ring.TryGetIndex(name, out _)), StringComparer.Ordinal),
            ],
        };

    private static Shares SharesOf(RegionRings rings, KeyspaceDescriptor keyspace, RuledRange range)
    {
        var factor = keyspace.ReplicationFactor;
        if (keyspace.Regions is { Copies: [_, ..] copies })
            return new Shares(factor * copies.Count, [.. copies.Select(region => (region, factor))]);
        var held = range.Range.Replicas.Select(rings.RegionOf).OfType<string>().ToList();
        if (range.Rule is not { } rule)
            return new Shares(
                range.Range.Replicas.Count,
                [.. held.CountBy(region => region, StringComparer.Ordinal).Select(region => (region.Key, region.Value))]
            );
        if (rule.Survive == Survival.Region)
            return Spread(rings, keyspace, rule, held);

        // All rules of a keyspace share one factor, and a small home holds as many replicas as it has nodes.
        var room = Math.Max(rings.CountActive(rule.Home), held.Count(region => region == rule.Home));
        var replicas = keyspace.Regions is null || room == 0 ? factor : Math.Min(factor, room);
        return new Shares(replicas, [(rule.Home, replicas)]);
    }

    /// <summary>
    /// Takes as few regions as possible. Those that have voters keep them, so a new region gets none unless another one
    /// is lost or leaves.
    /// </summary>
    private static Shares Spread(RegionRings rings, KeyspaceDescriptor keyspace, HomeRule rule, List<string> held)
    {
        var isMeta = keyspace.Name == SystemKeyspaces.Meta;
        int Held(string region) => held.Count(other => other == region);
        var others = held.Intersect(rings.DataRegions, StringComparer.Ordinal)
            .OrderByDescending(Held)
            .Concat(rule.Readers.Intersect(rings.DataRegions, StringComparer.Ordinal))
            .Concat(rings.DataRegions)
            .Concat(isMeta ? rings.WitnessRegions : []);
        var regions = others.Prepend(rule.Home).Union(held, StringComparer.Ordinal).ToList();
        var voters = Math.Max(RegionsToSurvive, keyspace.ReplicationFactor);
        while (
            isMeta
            && voters > RegionsToSurvive
            && !CanSpread(voters, regions.Select(region => rings.CountActive(region, isMeta)))
        )
            voters--;

        // A home that is lost keeps a voter, so that the leader returns with it. Other nodes that take nothing keep
        // theirs only if no region has room.
        var counts = new int[regions.Count];
        counts[0] = Math.Min(1, Held(rule.Home));
        Fill(region => rings.RingOf(region, isMeta).Nodes.Count);
        Fill(Held);
        return new Shares(voters, [.. regions.Zip(counts).Where(share => share.Second > 0)]);

        void Fill(Func<string, int> roomOf)
        {
            for (var i = 0; i < counts.Length; i++)
                counts[i] += Math.Clamp(
                    Math.Min(roomOf(regions[i]), MostInRegion(voters)) - counts[i],
                    0,
                    voters - counts.Sum()
                );
        }
    }

    private sealed record Shares(int Replicas, List<(string Region, int Replicas)> Regions);
}
