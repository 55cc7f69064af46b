using System.Globalization;
using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Records;
using GrainDb.Engine.Ring;
using GrainDb.Engine.Topology;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Planning;

/// <summary>What is known of a range's size.</summary>
/// <param name="Keys">Keys; null when not known.</param>
/// <param name="Bytes">Bytes; null when not known.</param>
internal readonly record struct RangeSize(long? Keys, long? Bytes);

/// <summary>A range that should be on other nodes, or be led by another one.</summary>
/// <param name="Range">As it is.</param>
/// <param name="Target">The nodes that should hold it, preferred leader first.</param>
internal sealed record PlannedRange(RangeDescriptor Range, string[] Target, RangeSize Size)
{
    /// <summary>Whether another node gets a replica, or one loses its.</summary>
    public bool Moves => !Range.Nodes.ToHashSet(StringComparer.Ordinal).SetEquals(Target);

    public string[] From => [.. Range.Nodes.Except(Target, StringComparer.Ordinal)];

    public string[] To => [.. Target.Except(Range.Nodes, StringComparer.Ordinal)];
}

/// <summary>What should become of the ranges.</summary>
/// <param name="Ranges">Those that should change.</param>
/// <param name="Raised">
/// Keyspaces that change with the nodes: they get more replicas, or the catalog gets other regions.
/// </param>
internal sealed record PlacementPlan(IReadOnlyList<PlannedRange> Ranges, IReadOnlyList<KeyspaceDescriptor> Raised)
{
    /// <summary>The same for equal plans, and in all likelihood for no others.</summary>
    public string Fingerprint()
    {
        var text = new StringBuilder();
        foreach (var planned in Ranges)
            text.Append(planned.Range.Id.Value)
                .Append(':')
                .AppendJoin(',', planned.Range.Nodes)
                .Append('>')
                .AppendJoin(',', planned.Target)
                .Append(';');
        return HashRing.Token(text.ToString()).ToString("x16", CultureInfo.InvariantCulture);
    }
}

/// <summary>Computes where all ranges should be. Pure: changes nothing.</summary>
internal static class PlacementPlanner
{
    /// <summary>
    /// What the ring decides anew for a keyspace. Unless that is nothing, overfull nodes then give followers away.
    /// </summary>
    private enum Spreading
    {
        None,
        Leaders,
        All,
    }

    /// <summary>The nodes for which ranges are placed, as text: ranges are spread again when it changes.</summary>
    /// <param name="nodes">All nodes.</param>
    /// <param name="lost">Nodes that count as lost.</param>
    public static string BasisOf(IEnumerable<NodeRow> nodes, IReadOnlySet<string> lost) =>
        string.Join(
            ' ',
            nodes
                .Where(node => TakesRanges(node, lost))
                .OrderBy(node => node.Name, StringComparer.Ordinal)
                .Select(node => string.Create(CultureInfo.InvariantCulture, $"{node.Region}/{node.Name}={node.Weight}"))
        );

    /// <summary>Plans.</summary>
    /// <param name="snapshot">What is.</param>
    /// <param name="nodes">The nodes as they should be.</param>
    /// <param name="spreads">
    /// Whether ranges are spread by weight; otherwise only places on nodes that leave or are lost are given to others.
    /// </param>
    /// <param name="sizeOf">Sizes.</param>
    public static PlacementPlan Plan(
        CatalogSnapshot snapshot,
        IReadOnlyList<NodeRow> nodes,
        bool spreads,
        Func<RangeId, RangeSize> sizeOf
    ) => Plan(snapshot, nodes, _ => spreads ? Spreading.All : Spreading.None, sizeOf);

    /// <summary>Evens out the keyspaces whose ranges were split, with as few moves as that takes.</summary>
    public static PlacementPlan PlanAfterSplits(
        CatalogSnapshot snapshot,
        IReadOnlyCollection<string> keyspaces,
        Func<RangeId, RangeSize> sizeOf
    ) => Plan(snapshot, snapshot.Nodes, name => keyspaces.Contains(name) ? Spreading.Leaders : Spreading.None, sizeOf);

    /// <summary>
    /// The ranges that neither are in the regions of their rules nor move there. Which nodes they have within a region
    /// does not count.
    /// </summary>
    public static List<PlannedRange> PlanRules(CatalogSnapshot snapshot, Func<RangeId, RangeSize> sizeOf)
    {
        var rings = RegionRings.Of(snapshot);
        var planned = new List<PlannedRange>();
        foreach (var map in RuleProgress.WithRegions(snapshot))
        {
            var ruled = map
                .Ranges.Select(range =>
                    Ruled(
                        snapshot,
                        map,
                        range,
                        snapshot.FindMove(range.Id) is { IsReached: false } move ? move.Target : range.Nodes
                    )
                )
                .ToList();
            var targets = PlaceByRules(snapshot, rings, map.Keyspace, ruled);
            planned.AddRange(
                map.Ranges.Select((range, index) => new PlannedRange(range, targets[index], sizeOf(range.Id)))
                    .Where(
                        (range, index) => !IsInRegions(rings, map.Keyspace, ruled[index].Range.Replicas, range.Target)
                    )
            );
        }

        return planned;
    }

    /// <summary>
    /// The nodes of ranges whose rules may be new. Replicas in the right regions stay, as far as an even spread of the
    /// leaders allows.
    /// </summary>
    public static string[][] PlaceByRules(
        CatalogSnapshot snapshot,
        RegionRings rings,
        KeyspaceDescriptor keyspace,
        IReadOnlyList<RuledRange> ranges
    )
    {
        var spreading =
            keyspace.Name == SystemKeyspaces.Meta || snapshot.Balancer is { IsOff: true }
                ? Spreading.None
                : Spreading.Leaders;
        return [.. RegionPlacement.Place(rings, keyspace, ranges, ChoiceOf(spreading)).Select(target => target.Join())];
    }

    /// <summary>
    /// Whether nodes have as many replicas in each region as a target, and a strong range its preferred leader in the
    /// same one.
    /// </summary>
    public static bool IsInRegions(
        RegionRings rings,
        KeyspaceDescriptor keyspace,
        IReadOnlyList<string> nodes,
        string[] target
    ) =>
        nodes
            .Select(rings.RegionOf)
            .Order(StringComparer.Ordinal)
            .SequenceEqual(target.Select(rings.RegionOf).Order(StringComparer.Ordinal), StringComparer.Ordinal)
        && (keyspace.Family == KeyspaceFamily.Eventual || rings.RegionOf(nodes[0]) == rings.RegionOf(target[0]));

    private static PlacementPlan Plan(
        CatalogSnapshot snapshot,
        IReadOnlyList<NodeRow> nodes,
        Func<string, Spreading> spreadingOf,
        Func<RangeId, RangeSize> sizeOf
    )
    {
        var rings = new RegionRings(snapshot, nodes, snapshot.Lost);
        var ranges = new List<(RangeDescriptor Range, RangeTarget Target, bool Spreads)>();
        var raised = new List<KeyspaceDescriptor>();
        foreach (
            var row in snapshot
                .KeyspaceRows.Where(row => row.State == KeyspaceState.Active)
                .OrderBy(row => row.Keyspace.Name, StringComparer.Ordinal)
        )
        {
            if (
                snapshot.FindKeyspace(row.Keyspace.Name) is not { } map
                || RegionRules.RegionOf(snapshot, map) is not { } region
            )
                continue;
            var isMeta = row.Keyspace.Name == SystemKeyspaces.Meta;
            var keyspace = WithEnoughReplicas(
                isMeta ? SystemRegions.OfMeta(snapshot, map, rings) : row.Keyspace,
                rings,
                region
            );
            if (keyspace != row.Keyspace)
                raised.Add(keyspace);

            // The few replicas of the catalog are the way to everything else: they move only when they must.
            var spreading = isMeta ? Spreading.None : spreadingOf(keyspace.Name);
            ranges.AddRange(
                Place(snapshot, rings, keyspace, map, spreading)
                    .Select(placed => (placed.Range, placed.Target, spreading != Spreading.None))
            );
        }

        foreach (
            var region in ranges
                .Where(range => range.Spreads)
                .SelectMany(range => range.Target.Parts, (range, part) => (part.Ring, range.Range, part.Nodes))
                .GroupBy(part => part.Ring)
        )
            EvenFollowers(region.Key, region.Select(part => (part.Range, part.Nodes)));
        var planned = ranges.Select(range => new PlannedRange(
            range.Range,
            range.Target.Join(),
            sizeOf(range.Range.Id)
        ));
        return new PlacementPlan([.. planned.Where(range => HasWork(snapshot, range))], raised);
    }

    /// <summary>
    /// Each keyspace is evened by itself first, because one of them may have nearly all bytes. What is uneven after
    /// that comes from keyspaces with few ranges, so these make up for it, where that moves no more data.
    /// </summary>
    private static void EvenFollowers(HashRing ring, IEnumerable<(RangeDescriptor Range, string[] Target)> ranges)
    {
        var keyspaces = ranges
            .GroupBy(
                planned => planned.Range.Keyspace,
                planned => ((IReadOnlyCollection<string>)[.. planned.Range.Nodes], planned.Target)
            )
            .ToList();
        foreach (var keyspace in keyspaces)
            FollowerBalance.Even(ring, [.. keyspace]);
        FollowerBalance.Even(
            ring,
            [.. keyspaces.OrderBy(keyspace => keyspace.Count()).SelectMany(keyspace => keyspace)]
        );
    }

    private static bool HasWork(CatalogSnapshot snapshot, PlannedRange planned)
    {
        var isStrong = snapshot.FindKeyspace(planned.Range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong };
        return planned.Moves
            || (isStrong && !planned.Range.Nodes.SequenceEqual(planned.Target, StringComparer.Ordinal))
            || snapshot.FindMove(planned.Range.Id) is { IsReached: false };
    }

    /// <summary>How many replicas a keyspace should have.</summary>
    /// <param name="keyspace">The keyspace as it is.</param>
    /// <param name="rings">The nodes that take ranges.</param>
    /// <param name="region">Its region, if it names none.</param>
    /// <remarks>
    /// Two replicas of a strong range are worse than one: either node's death stops it. So it goes from one to three.
    /// </remarks>
    private static KeyspaceDescriptor WithEnoughReplicas(KeyspaceDescriptor keyspace, RegionRings rings, string region)
    {
        const int Enough = KeyspaceRules.DefaultReplicationFactor;
        if (
            !(keyspace.HasDefaultReplicationFactor || SystemNames.HasOwnData(keyspace.Name))
            || keyspace.ReplicationFactor >= Enough
        )
            return keyspace;
        bool HasRoom(string name) => rings.RingOf(name).Nodes.Count >= Enough;
        var hasRoom =
            keyspace.Regions is not { } regions ? HasRoom(region)
            : keyspace.Family == KeyspaceFamily.Eventual ? regions.Copies.All(HasRoom)
            : RegionRules.AllRules(regions).Any(rule => HasRoom(rule.Home));
        return hasRoom ? keyspace with { ReplicationFactor = Enough, Generation = keyspace.Generation + 1 } : keyspace;
    }

    private static IEnumerable<(RangeDescriptor Range, RangeTarget Target)> Place(
        CatalogSnapshot snapshot,
        RegionRings rings,
        KeyspaceDescriptor keyspace,
        KeyspaceMap map,
        Spreading spreading
    )
    {
        // A moving partition counts as being on the nodes that it moves to, so that a new plan does not turn it back
        // needlessly. Lost nodes come last: they keep a place only if no other node can take it.
        var wanted = ReferenceEquals(keyspace.Regions, map.Keyspace.Regions)
            ? map
            : new KeyspaceMap(new KeyspaceRow(keyspace, map.State), map.Ranges);
        var ruled = map
            .Ranges.Select(range =>
                Ruled(
                    snapshot,
                    wanted,
                    range,
                    (snapshot.FindMove(range.Id)?.Incoming ?? range.Replicas)
                        .Select(replica => replica.Node)
                        .OrderBy(snapshot.Lost.Contains)
                )
            )
            .ToList();
        return map
            .Ranges.Zip(RegionPlacement.Place(rings, keyspace, ruled, ChoiceOf(spreading)))
            .Where(placed => CatalogRange.IsFormed(placed.First));
    }

    /// <summary>A range with its rule. One that lies under several rules has none, and keeps its home first.</summary>
    private static RuledRange Ruled(
        CatalogSnapshot snapshot,
        KeyspaceMap map,
        RangeDescriptor range,
        IEnumerable<string> holders
    )
    {
        var keyspace = map.Keyspace;
        var isUncut = map.CutsInside(range).Length > 0;
        var home = snapshot.RegionOf(range.Replicas[0].Node);
        var rule = isUncut
            ? null
            : keyspace.Regions?.RuleFor(range.Start) ?? new HomeRule("", RegionRules.RegionOf(snapshot, map) ?? "");
        string[] nodes = [.. holders.OrderBy(name => isUncut && snapshot.RegionOf(name) != home)];
        return new RuledRange(
            new RingRange(range.Id, RingRange.TokenOf(keyspace.Name, keyspace.Partitioning, range.RingKey), nodes),
            rule
        )
        {
            Readers = [.. (range.Readers ?? []).Select(reader => reader.Node)],
        };
    }

    private static RingChoice ChoiceOf(Spreading spreading) =>
        spreading switch
        {
            Spreading.All => TargetPlacement.Spread,
            Spreading.Leaders => TargetPlacement.SpreadLeaders,
            _ => (ring, ranges, replicas) => [.. ranges.Select(range => TargetPlacement.Keep(ring, range, replicas))],
        };

    /// <summary>
    /// Whether a range has fewer or more replicas than its keyspace wants and the nodes could hold: somebody changed
    /// the number.
    /// </summary>
    /// <remarks>For keyspaces with regions, <see cref="PlanRules"/> finds that.</remarks>
    public static bool HasWrongNumber(CatalogSnapshot snapshot)
    {
        var nodes = snapshot
            .Members.Where(node => TakesRanges(node, snapshot.Lost) && !node.IsWitness)
            .CountBy(node => node.Region)
            .ToDictionary(StringComparer.Ordinal);
        return snapshot.KeyspaceRows.Any(row =>
            row is { State: KeyspaceState.Active, Keyspace.Regions: null }
            && row.Keyspace.Name != SystemKeyspaces.Meta
            && snapshot
                .FindKeyspace(row.Keyspace.Name)!
                .Ranges.Any(range => IsWrong(range, row.Keyspace.ReplicationFactor))
        );

        bool IsWrong(RangeDescriptor range, int factor) =>
            snapshot.FindMove(range.Id) is not { IsReached: false }
            && (
                range.Replicas.Length > factor
                || (
                    range.Replicas.Length < factor
                    && range.Replicas.Length
                        < nodes.GetValueOrDefault(snapshot.FindNode(range.Replicas[0].Node)?.Region ?? "")
                )
            );
    }

    /// <summary>
    /// Keyspaces that ask for fewer than three replicas, though there are three nodes. Databases of earlier versions do
    /// not record whether one replica was the default or was asked for, so an operator decides.
    /// </summary>
    public static IEnumerable<string> FindFewReplicas(CatalogSnapshot snapshot) =>
        snapshot.Rings.Values.All(ring => ring.Nodes.Count < KeyspaceRules.DefaultReplicationFactor)
            ? []
            : snapshot
                .KeyspaceRows.Select(row => row.Keyspace)
                .Where(keyspace =>
                    keyspace
                        is {
                            IsSystem: false,
                            HasDefaultReplicationFactor: false,
                            ReplicationFactor: < KeyspaceRules.DefaultReplicationFactor
                        }
                )
                .Select(keyspace => keyspace.Name)
                .Order(StringComparer.Ordinal);

    private static bool TakesRanges(NodeRow node, IReadOnlySet<string> lost) =>
        node.State == NodeState.Active && !lost.Contains(node.Name);
}
