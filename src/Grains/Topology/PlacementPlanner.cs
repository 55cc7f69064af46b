using System.Globalization;
using System.Text;
using GrainDb.Engine.Ring;
using GrainDb.Engine.Topology;
using GrainDb.Grains.Keyspaces;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Grains.Topology;

/// <summary>What is known of a range's size.</summary>
/// <param name="Keys">Keys; null when not known.</param>
/// <param name="Bytes">Bytes; null when not known.</param>
internal readonly record struct RangeSize(long? Keys, long? Bytes);

/// <summary>A range that should be on other nodes, or be led by another one.</summary>
/// <param name="Range">As it is.</param>
/// <param name="Target">The nodes that should hold it, preferred leader first.</param>
/// <param name="Size">Its size.</param>
internal sealed record PlannedRange(RangeDescriptor Range, string[] Target, RangeSize Size)
{
    /// <summary>Whether another node gets a replica, or one loses its.</summary>
    public bool Moves => !Range.Nodes.ToHashSet(StringComparer.Ordinal).SetEquals(Target);

    public string[] From => [.. Range.Nodes.Except(Target, StringComparer.Ordinal)];

    public string[] To => [.. Target.Except(Range.Nodes, StringComparer.Ordinal)];
}

/// <summary>What should become of the ranges.</summary>
/// <param name="Ranges">Those that should change.</param>
/// <param name="Raised">Keyspaces that get more replicas, since there are enough nodes for them now.</param>
internal sealed record PlacementPlan(IReadOnlyList<PlannedRange> Ranges, IReadOnlyList<KeyspaceDescriptor> Raised)
{
    /// <summary>The same for equal plans, and in all likelihood for no others.</summary>
    public string Fingerprint()
    {
        var text = new StringBuilder();
        foreach (var planned in Ranges)
            text.Append(planned.Range.Id.Value).Append(':').AppendJoin(',', planned.Range.Nodes).Append('>').AppendJoin(',', planned.Target).Append(';');
        return HashRing.Token(text.ToString()).ToString("x16", CultureInfo.InvariantCulture);
    }
}

/// <summary>Computes where all ranges should be. Pure: changes nothing.</summary>
internal static class PlacementPlanner
{
    /// <summary>What the ring decides anew for a keyspace. Unless that is nothing, overfull nodes then give followers away.</summary>
    private enum Spreading
    {
        None,
        Leaders,
        All,
    }

    /// <summary>The nodes for which ranges are placed, as text: ranges are spread again when it changes.</summary>
    /// <param name="nodes">All nodes.</param>
    /// <param name="lost">Nodes that count as lost.</param>
    public static string BasisOf(IEnumerable<NodeRow> nodes, IReadOnlySet<string> lost) => string.Join(' ', nodes
        .Where(node => TakesRanges(node, lost))
        .OrderBy(node => node.Name, StringComparer.Ordinal)
        .Select(node => string.Create(CultureInfo.InvariantCulture, $"{node.Region}/{node.Name}={node.Weight}")));

    /// <summary>Plans.</summary>
    /// <param name="snapshot">What is.</param>
    /// <param name="nodes">The nodes as they should be.</param>
    /// <param name="spreads">Whether ranges are spread by weight; otherwise only places on nodes that leave or are lost are given to others.</param>
    /// <param name="sizeOf">Sizes.</param>
    public static PlacementPlan Plan(MetaSnapshot snapshot, IReadOnlyList<NodeRow> nodes, bool spreads, Func<RangeId, RangeSize> sizeOf) =>
        Plan(snapshot, nodes, _ => spreads ? Spreading.All : Spreading.None, sizeOf);

    /// <summary>Evens out the keyspaces whose ranges were split, with as few moves as that takes.</summary>
    public static PlacementPlan PlanAfterSplits(MetaSnapshot snapshot, IReadOnlyCollection<string> keyspaces, Func<RangeId, RangeSize> sizeOf) =>
        Plan(snapshot, snapshot.Nodes, name => keyspaces.Contains(name) ? Spreading.Leaders : Spreading.None, sizeOf);

    private static PlacementPlan Plan(MetaSnapshot snapshot, IReadOnlyList<NodeRow> nodes, Func<string, Spreading> spreadingOf, Func<RangeId, RangeSize> sizeOf)
    {
        var rings = nodes.Where(node => TakesRanges(node, snapshot.Lost)).GroupBy(node => node.Region, StringComparer.Ordinal).ToDictionary(
            region => region.Key,
            region => new HashRing(snapshot.Catalog.RingVersion, region.Select(node => new RingNode(node.Name, node.Weight))),
            StringComparer.Ordinal);
        var ranges = new List<(HashRing Ring, PlannedRange Planned, bool Spreads)>();
        var raised = new List<KeyspaceDescriptor>();
        foreach (var row in snapshot.KeyspaceRows.Where(row => row.State == KeyspaceState.Active).OrderBy(row => row.Keyspace.Name, StringComparer.Ordinal))
        {
            if (snapshot.FindKeyspace(row.Keyspace.Name) is not { Ranges: [var first, ..] } map
                || snapshot.FindNode(first.Replicas[0].Node)?.Region is not { } region || rings.GetValueOrDefault(region) is not { } ring)
            {
                continue;
            }

            var keyspace = WithEnoughReplicas(row.Keyspace, ring.Nodes.Count);
            if (keyspace != row.Keyspace)
                raised.Add(keyspace);

            // The few replicas of the meta range are the way to everything else: they move only when they must.
            var spreading = keyspace.Name == SystemKeyspaces.Meta ? Spreading.None : spreadingOf(keyspace.Name);
            ranges.AddRange(Place(snapshot, keyspace, map, ring, spreading, sizeOf).Select(planned => (ring, planned, spreading != Spreading.None)));
        }

        foreach (var region in ranges.Where(range => range.Spreads).GroupBy(range => range.Ring, range => range.Planned))
            EvenFollowers(region.Key, region);
        return new PlacementPlan([.. ranges.Select(range => range.Planned).Where(planned => HasWork(snapshot, planned))], raised);
    }

    /// <summary>
    /// Each keyspace is evened by itself first, because one of them may have nearly all bytes. What is uneven after that comes from keyspaces with few ranges, so
    /// these make up for it, where that moves no more data.
    /// </summary>
    private static void EvenFollowers(HashRing ring, IEnumerable<PlannedRange> ranges)
    {
        var keyspaces = ranges.GroupBy(planned => planned.Range.Keyspace, planned => ((IReadOnlyCollection<string>)[.. planned.Range.Nodes], planned.Target)).ToList();
        foreach (var keyspace in keyspaces)
            FollowerBalance.Even(ring, [.. keyspace]);
        FollowerBalance.Even(ring, [.. keyspaces.OrderBy(keyspace => keyspace.Count()).SelectMany(keyspace => keyspace)]);
    }

    private static bool HasWork(MetaSnapshot snapshot, PlannedRange planned)
    {
        var isStrong = snapshot.FindKeyspace(planned.Range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong };
        return planned.Moves || (isStrong && !planned.Range.Nodes.SequenceEqual(planned.Target, StringComparer.Ordinal)) || snapshot.FindMove(planned.Range.Id) is { IsReached: false };
    }

    /// <summary>How many replicas a keyspace should have.</summary>
    /// <param name="keyspace">The keyspace as it is.</param>
    /// <param name="nodes">Nodes that take ranges.</param>
    /// <remarks>Two replicas of a strong range are worse than one: either node's death stops it. So it goes from one to three.</remarks>
    private static KeyspaceDescriptor WithEnoughReplicas(KeyspaceDescriptor keyspace, int nodes) =>
        (keyspace.HasDefaultReplicationFactor || keyspace.IsSystem) && keyspace.ReplicationFactor < KeyspaceRules.DefaultReplicationFactor && nodes >= KeyspaceRules.DefaultReplicationFactor
            ? keyspace with { ReplicationFactor = KeyspaceRules.DefaultReplicationFactor, Generation = keyspace.Generation + 1 }
            : keyspace;

    private static IEnumerable<PlannedRange> Place(
        MetaSnapshot snapshot, KeyspaceDescriptor keyspace, KeyspaceMap map, HashRing ring, Spreading spreading, Func<RangeId, RangeSize> sizeOf)
    {
        // A moving partition counts as being on the nodes that it moves to, so that a new plan does not turn it back needlessly. Lost nodes come last: they keep a place only if
        // no other node can take it.
        var places = map.Ranges.Select(range => new RingRange(
            range.Id,
            RingRange.TokenOf(keyspace.Name, keyspace.Partitioning, range.Start),
            [.. (snapshot.FindMove(range.Id)?.Incoming ?? range.Replicas).Select(replica => replica.Node).OrderBy(snapshot.Lost.Contains)])).ToList();
        var targets = spreading switch
        {
            Spreading.All => TargetPlacement.Spread(ring, places, keyspace.ReplicationFactor),
            Spreading.Leaders => TargetPlacement.SpreadLeaders(ring, places, keyspace.ReplicationFactor),
            _ => [.. places.Select(place => TargetPlacement.Keep(ring, place, keyspace.ReplicationFactor))],
        };
        for (var i = 0; i < map.Ranges.Count; i++)
        {
            var (range, target) = (map.Ranges[i], targets[i]);
            if (!MetaRangeFile.IsFormed(range))
                continue;
            yield return new PlannedRange(range, [.. target], sizeOf(range.Id));
        }
    }

    /// <summary>Whether a range has fewer or more replicas than its keyspace wants and the nodes could hold: somebody changed the number.</summary>
    public static bool HasWrongNumber(MetaSnapshot snapshot)
    {
        var nodes = snapshot.Members.Where(node => TakesRanges(node, snapshot.Lost)).CountBy(node => node.Region).ToDictionary(StringComparer.Ordinal);
        return snapshot.KeyspaceRows.Any(row => row.State == KeyspaceState.Active && row.Keyspace.Name != SystemKeyspaces.Meta
            && snapshot.FindKeyspace(row.Keyspace.Name)!.Ranges.Any(range => IsWrong(range, row.Keyspace.ReplicationFactor)));

        bool IsWrong(RangeDescriptor range, int factor) => snapshot.FindMove(range.Id) is not { IsReached: false }
            && (range.Replicas.Length > factor || (range.Replicas.Length < factor && range.Replicas.Length < nodes.GetValueOrDefault(snapshot.FindNode(range.Replicas[0].Node)?.Region ?? "")));
    }

    /// <summary>
    /// Keyspaces that ask for fewer than three replicas, though there are three nodes. Databases of earlier versions do not record whether one replica was the
    /// default or was asked for, so an operator decides.
    /// </summary>
    public static IEnumerable<string> FindFewReplicas(MetaSnapshot snapshot) => snapshot.Rings.Values.All(ring => ring.Nodes.Count < KeyspaceRules.DefaultReplicationFactor)
        ? []
        : snapshot.KeyspaceRows
            .Select(row => row.Keyspace)
            .Where(keyspace => keyspace is { IsSystem: false, HasDefaultReplicationFactor: false, ReplicationFactor: < KeyspaceRules.DefaultReplicationFactor })
            .Select(keyspace => keyspace.Name)
            .Order(StringComparer.Ordinal);

    private static bool TakesRanges(NodeRow node, IReadOnlySet<string> lost) => node.State == NodeState.Active && !lost.Contains(node.Name);
}
