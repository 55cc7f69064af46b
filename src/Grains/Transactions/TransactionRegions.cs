using GrainDb.Engine.Routing;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <summary>
/// In which regions transactions and their ranges are, and whether this node reaches them. A transaction's grain lives
/// in the region that its id names.
/// </summary>
internal sealed class TransactionRegions(NodeOptions node, CatalogCache meta, LiveNodes live, HealthMonitor health)
    : IGrainHomes
{
    public GrainType Type { get; } = GrainType.Create(GrainTypes.Transaction);

    /// <inheritdoc cref="CoordinatorContext.UnreachableRegionOf"/>
    public string? UnreachableRegionOf(RangeId range) =>
        health.View.IsAnyCutOff && meta.Current?.FindSuccessor(range) is { } found
            ? health.View.FindCutOff(found.Replicas)
            : null;

    public string? NodeFor(GrainId grain) =>
        live.HasRemoteNodes && TransactionId.TryParse(grain.Key.ToString(), out var id) && OriginOf(id) is { } region
            ? live.EntranceTo(region, grain, health.View)
            : null;

    /// <summary>Whether a transaction began in this Orleans cluster.</summary>
    public bool IsCoordinatorInRegion(TransactionId id) => !live.HasRemoteNodes || OriginOf(id) == node.Region;

    /// <summary>Whether no node answers of the region that began a transaction.</summary>
    public bool IsCoordinatorCutOff(TransactionId id) =>
        live.UnreachableRegions is { Count: > 0 } unreachable
        && OriginOf(id) is { } region
        && unreachable.Contains(region);

    /// <inheritdoc cref="CoordinatorContext.WithOrigin"/>
    public TransactionId WithOrigin(TransactionId id) =>
        TransactionOrigin.With(id, live.HasRemoteNodes ? OwnPlace() : null);

    /// <summary>
    /// The keys of all other ranges stay locked while they cannot reach the anchor. So the best anchor survives the
    /// loss of a region. The next best is in this region: its keys are never locked, and the coordinator learns the
    /// outcome in a cut.
    /// </summary>
    public int AnchorRank(RangeId range) =>
        meta.Current is { Regions.Count: > 1 } snapshot
        && snapshot.FindRange(range) is { } found
        && snapshot.RuleOf(found) is { } rule
            ? (rule.Survive == Survival.Region ? 2 : 0) + (rule.Home == node.Region ? 1 : 0)
            : 0;

    /// <summary>
    /// An id without a region was drawn before there were links, so in the first region. Null for a region that this
    /// node does not know.
    /// </summary>
    private string? OriginOf(TransactionId id) =>
        meta.Current?.Regions.ElementAtOrDefault(TransactionOrigin.PlaceOf(id) ?? 0);

    private byte? OwnPlace()
    {
        var regions = meta.Current?.Regions ?? [];
        for (var place = 0; place < regions.Count && place <= byte.MaxValue; place++)
        {
            if (regions[place] == node.Region)
                return (byte)place;
        }

        return null;
    }
}
