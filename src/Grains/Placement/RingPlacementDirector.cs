using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Ranges;
using Orleans.Runtime.Placement;

namespace GrainDb.Grains.Placement;

/// <summary>
/// Places the grains of a range on the nodes that the weighted consistent-hash ring has chosen for it.
/// <para>
/// The weights reach this class through the catalog. <see cref="Engine.Ring.HashRing"/> gives each node virtual nodes
/// in proportion to its weight, and <see cref="Engine.Ring.RangePlacement"/> makes an ordered list of nodes for each
/// range from that ring. The catalog stores the list, and changes it only when the data has moved. A range's grain goes
/// to the first live node of its list, and the grain of a leader or a replica to the node that its key names.
/// </para>
/// <para>
/// Each silo decides by its own view of the catalog. Two silos whose views differ may pick differently: that costs a
/// wrong placement, which the grain notices when it activates, and never safety.
/// </para>
/// </summary>
internal sealed class RingPlacementDirector(LiveNodes nodes, HealthMonitor health, CatalogCache catalog)
    : IPlacementDirector
{
    private static readonly GrainType RangeType = GrainType.Create(GrainTypes.Range);

    /// <summary>How long a range that finds no silo waits for a newer view. Its caller tries again anyway.</summary>
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(200);

    public async Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy,
        PlacementTarget target,
        IPlacementContext context
    )
    {
        var compatible = context.GetCompatibleSilos(target);
        if (Pin(target.GrainIdentity) is { } node)
            return Find([node], compatible) ?? throw new PlacementUnavailableException($"node {node} is down");
        if (IPlacementDirector.GetPlacementHint(target.RequestContextData, compatible) is { } hint)
            return hint;
        if (target.GrainIdentity.Type != RangeType || !target.GrainIdentity.TryGetIntegerKey(out var key, out _))
            throw new PlacementUnavailableException($"{target.GrainIdentity} is not placed by the ring");
        return await PlaceAsync(new RangeId(key), compatible);
    }

    /// <summary>Picks the silo for the grain of a range, among those of this Orleans cluster.</summary>
    /// <exception cref="PlacementUnavailableException">None of them runs a node of the range.</exception>
    public async Task<SiloAddress> PlaceAsync(RangeId range, SiloAddress[] compatible)
    {
        if (catalog.Find(range) is null)
            await catalog.RefreshAsync(CancellationToken.None);
        var descriptor = DescriptorOf(range);

        // A node that does not know where the catalog is would wake it where it may not be able to lead. It asks the
        // others first.
        if (range == RangeId.Meta && !CatalogRange.IsFormed(descriptor))
            throw new PlacementUnavailableException("this node does not know yet where the catalog is");
        if (Find(descriptor.Candidates, compatible) is { } silo)
            return silo;

        // A caller in another region may know sooner that the range has moved here. The catalog cannot be asked
        // while it waits for its own placement.
        if (range != RangeId.Meta && await catalog.TryRefreshAsync(RefreshTimeout, CancellationToken.None))
            descriptor = DescriptorOf(range);
        return Find(descriptor.Candidates, compatible) ?? throw NoSiloException(descriptor);
    }

    private static string? Pin(GrainId grain)
    {
        try
        {
            return PinnedGrainDirectory.NodeOf(grain);
        }
        catch (FormatException exception)
        {
            throw new PlacementUnavailableException(exception.Message);
        }
    }

    private RangeDescriptor DescriptorOf(RangeId range) =>
        catalog.Find(range) ?? throw new PlacementUnavailableException($"range {range} does not exist");

    private SiloAddress? Find(IEnumerable<string> names, SiloAddress[] compatible) =>
        health
            .View.Rank(names)
            .Select(nodes.Find)
            .FirstOrDefault(silo => silo is not null && compatible.Contains(silo));

    private PlacementUnavailableException NoSiloException(RangeDescriptor range) =>
        health.View.FirstToLead(range.Candidates) is { } live
            ? PlacementUnavailableException.Elsewhere(
                $"the node that was called expects range {range.Id} on node {live}, and cannot send the call there"
            )
            : new($"no node of range {range.Id} is up ({string.Join(", ", range.Nodes)})");
}
