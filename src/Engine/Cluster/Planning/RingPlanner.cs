using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ring;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Planning;

/// <summary>Computes the effect of ring changes without making them. Pure.</summary>
internal static class RingPlanner
{
    /// <summary>The rings, with what each node really holds beside its share.</summary>
    public static RingView View(CatalogSnapshot snapshot, Func<RangeId, RangeSize> sizeOf)
    {
        var held = snapshot
            .Ranges.SelectMany(range => range.Nodes, (range, name) => (name, range.Id))
            .ToLookup(place => place.name, place => sizeOf(place.Id));
        return new([.. View(snapshot).Regions.Select(WithHoldings)]);

        RingRegionView WithHoldings(RingRegionView ring)
        {
            double allKeys = Math.Max(1, ring.Nodes.Sum(Keys)),
                allBytes = Math.Max(1, ring.Nodes.Sum(Bytes));
            NodeHoldings Holdings(RingNodeView node) =>
                new(held[node.Name].Count(), Keys(node), Bytes(node), Keys(node) / allKeys, Bytes(node) / allBytes);
            return ring with { Nodes = [.. ring.Nodes.Select(node => node with { Holds = Holdings(node) })] };
        }

        long Keys(RingNodeView node) => held[node.Name].Sum(size => size.Keys ?? 0);

        long Bytes(RingNodeView node) => held[node.Name].Sum(size => size.Bytes ?? 0);
    }

    /// <param name="snapshot">What is.</param>
    /// <param name="request">The change.</param>
    /// <param name="sizeOf">Sizes of the ranges.</param>
    /// <returns>The plan, and where it would place the ranges.</returns>
    /// <exception cref="GrainDbException">The change is invalid; the message says why.</exception>
    public static (RingPlanView View, PlacementPlan Placement) Plan(
        CatalogSnapshot snapshot,
        RingPlanRequest request,
        Func<RangeId, RangeSize> sizeOf
    )
    {
        var after = Apply(snapshot, request);
        var placement = PlacementPlanner.Plan(snapshot, RingPlans.Apply(snapshot, request), spreads: true, sizeOf);
        var factor = snapshot
            .KeyspaceRows.Where(row => !row.Keyspace.IsSystem)
            .Select(row => row.Keyspace.ReplicationFactor)
            .DefaultIfEmpty(KeyspaceRules.DefaultReplicationFactor)
            .Max();
        var fractions = new List<(double Weight, RingPlanFractions Fractions)>();
        foreach (var (region, ring) in after)
        {
            var before = snapshot.Rings.GetValueOrDefault(region) ?? new HashRing(0, []);
            fractions.Add((before.TotalWeight, RingDiff.Compare(before, ring, factor)));
        }

        var view = new RingPlanView(
            Guid.NewGuid().ToString("N"),
            snapshot.Catalog.RingVersion,
            [.. placement.Ranges.Where(planned => planned.Moves).SelectMany(Moves)],
            fractions.Count == 1 ? fractions[0].Fractions : Combine(fractions),
            View(snapshot),
            new([
                .. after
                    .OrderBy(ring => ring.Key, StringComparer.Ordinal)
                    .Select(ring => View(ring.Key, ring.Value, snapshot)),
            ])
        )
        {
            Leaders = [.. Leaders(snapshot, placement)],
            Refusal = RingPlans.WhyNotEmptied(snapshot, request.Remove, placement),
        };
        var pairs = view.Moves.GroupBy(
            move => (move.From, move.To),
            (pair, moves) =>
                new PlannedPair(
                    pair.From,
                    pair.To,
                    moves.Count(),
                    moves.Sum(move => move.Keys ?? 0),
                    moves.Sum(move => move.Bytes ?? 0)
                )
        );
        return (view with { Pairs = [.. pairs.OrderByDescending(pair => pair.Bytes)] }, placement);
    }

    private static RingView View(CatalogSnapshot snapshot) =>
        new([
            .. snapshot
                .Rings.OrderBy(ring => ring.Key, StringComparer.Ordinal)
                .Select(ring => View(ring.Key, ring.Value, snapshot)),
        ]);

    private static Dictionary<string, HashRing> Apply(CatalogSnapshot snapshot, RingPlanRequest request)
    {
        var unknown = request
            .Remove.Concat(request.Weights.Keys)
            .FirstOrDefault(name => snapshot.FindNode(name) is null);
        if (unknown is not null)
            throw Invalid($"there is no node '{unknown}'");
        if (
            request.Add.FirstOrDefault(node => snapshot.FindNode(node.Name) is { State: not NodeState.Removed }) is
            { } existing
        )
            throw Invalid($"node '{existing.Name}' already exists");
        if (request.Add.Select(node => node.Name).Distinct(StringComparer.Ordinal).Count() != request.Add.Count)
            throw Invalid("add: each node may be named only once");
        var after = new Dictionary<string, HashRing>();
        try
        {
            foreach (var region in snapshot.Rings.Keys.Union(request.Add.Select(node => node.Region)))
            {
                var before = snapshot.Rings.GetValueOrDefault(region) ?? new HashRing(0, []);
                bool IsHere(string name) => snapshot.FindNode(name)!.Region == region;
                after[region] = new RingChange(
                    [
                        .. request
                            .Add.Where(node => node.Region == region)
                            .Select(node => new RingNode(node.Name, node.Weight)),
                    ],
                    [.. request.Remove.Where(IsHere)],
                    request.Weights.Where(weight => IsHere(weight.Key)).ToDictionary()
                ).ApplyTo(before);
            }
        }
        catch (InvalidRingException exception)
        {
            throw Invalid(exception.Message);
        }

        return after.Values.All(ring => ring.Nodes.Count == 0)
            ? throw Invalid("remove: at least one node must stay")
            : after;
    }

    /// <summary>Each replica that moves, with the node that gives it up for it.</summary>
    private static IEnumerable<PlannedMove> Moves(PlannedRange planned)
    {
        var (from, to) = (planned.From, planned.To);
        for (var i = 0; i < Math.Max(from.Length, to.Length); i++)
            yield return new PlannedMove(
                planned.Range.Id.Value,
                from.ElementAtOrDefault(i),
                to.ElementAtOrDefault(i),
                planned.Size.Keys,
                planned.Size.Bytes
            );
    }

    private static IEnumerable<PlannedLeader> Leaders(CatalogSnapshot snapshot, PlacementPlan placement) =>
        placement
            .Ranges.Where(planned =>
                snapshot.FindKeyspace(planned.Range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong }
            )
            .Select(planned => new PlannedLeader(
                planned.Range.Id.Value,
                planned.Range.Keyspace,
                planned.Range.Replicas[0].Node,
                planned.Target[0]
            ))
            .Where(leader => leader.From != leader.To);

    /// <summary>Combines the regions. Each is a hash space of its own and counts by its weight.</summary>
    private static RingPlanFractions Combine(List<(double Weight, RingPlanFractions Fractions)> regions)
    {
        var total = regions.Sum(region => region.Weight);
        return new RingPlanFractions(
            regions.Sum(region => region.Fractions.Primaries * region.Weight / total),
            regions.Sum(region => region.Fractions.ReplicaSets * region.Weight / total),
            [
                .. regions
                    .SelectMany(region =>
                        region.Fractions.Flows.Select(flow =>
                            flow with
                            {
                                Fraction = flow.Fraction * region.Weight / total,
                            }
                        )
                    )
                    .OrderByDescending(flow => flow.Fraction),
            ]
        );
    }

    private static RingRegionView View(string region, HashRing ring, CatalogSnapshot snapshot) =>
        new(
            region,
            ring.Version,
            ring.VirtualNodesPerUnit,
            [
                .. ring
                    .Nodes.OrderBy(node => node.Name, StringComparer.Ordinal)
                    .Select(node => new RingNodeView(
                        node.Name,
                        node.Weight,
                        ring.VirtualNodes(node.Name),
                        ring.Share(node.Name),
                        snapshot.FindNode(node.Name)?.State ?? NodeState.Joining
                    )),
            ]
        );

    private static GrainDbException Invalid(string detail) => new(Failure.NotApplied(ErrorCode.InvalidRequest, detail));
}
