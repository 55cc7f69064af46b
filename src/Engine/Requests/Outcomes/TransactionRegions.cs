using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>In which regions transactions and their ranges are, and whether this node reaches them.</summary>
internal sealed class TransactionRegions(INodes nodes, ICatalog catalog)
{
    /// <inheritdoc cref="CoordinatorContext.UnreachableRegionOf"/>
    public string? UnreachableRegionOf(RangeId range) =>
        nodes.Health.IsAnyCutOff && catalog.Current?.FindSuccessor(range) is { } found
            ? nodes.Health.FindCutOff(found.Replicas)
            : null;

    /// <summary>Whether a transaction began in this node's membership.</summary>
    public bool IsCoordinatorInRegion(TransactionId id) => !nodes.HasLinkedRegions || OriginOf(id) == nodes.Region;

    /// <inheritdoc cref="CoordinatorContext.WithOrigin"/>
    public TransactionId WithOrigin(TransactionId id) =>
        TransactionOrigin.With(id, nodes.HasLinkedRegions ? OwnPlace() : null);

    /// <summary>
    /// The keys of all other ranges stay locked while they cannot reach the anchor. So the best anchor survives the
    /// loss of a region. The next best is in this region: its keys are never locked, and the coordinator learns the
    /// outcome in a cut.
    /// </summary>
    public int AnchorRank(RangeId range) =>
        catalog.Current is { Regions.Count: > 1 } snapshot
        && snapshot.FindRange(range) is { } found
        && snapshot.RuleOf(found) is { } rule
            ? (rule.Survive == Survival.Region ? 2 : 0) + (rule.Home == nodes.Region ? 1 : 0)
            : 0;

    /// <summary>
    /// An id without a region was drawn before there were links, so in the first region. Null for a region that this
    /// node does not know.
    /// </summary>
    public string? OriginOf(TransactionId id) =>
        catalog.Current?.Regions.ElementAtOrDefault(TransactionOrigin.PlaceOf(id) ?? 0);

    /// <summary>Whether no node answers of the region that began a transaction.</summary>
    public bool IsCutOff(TransactionId id) =>
        nodes.Health.IsAnyCutOff
        && nodes.HasLinkedRegions
        && OriginOf(id) is { } region
        && nodes.Health.Nodes.Values.Any(node => node.CutOffRegion == region);

    /// <summary>
    /// The first range of the key's keyspace that has the same home as the key. So a claim needs no other region than
    /// its keys do.
    /// </summary>
    public RangeId? QueueOf(ConflictKey key)
    {
        if (catalog.Current is not { } snapshot || snapshot.FindActive(key.Keyspace) is not { } map)
            return null;
        if (snapshot.Regions.Count < 2)
            return map.Ranges[0].Id;
        var own = snapshot.RuleOf(map.Find(map.RoutingKeyOf(key.Key).Span));
        return map
            .Ranges.First(range =>
                snapshot.RuleOf(range) is var rule && (rule?.Home, rule?.Survive) == (own?.Home, own?.Survive)
            )
            .Id;
    }

    private byte? OwnPlace()
    {
        var regions = catalog.Current?.Regions ?? [];
        for (var place = 0; place < regions.Count && place <= byte.MaxValue; place++)
        {
            if (regions[place] == nodes.Region)
                return (byte)place;
        }

        return null;
    }
}
