using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Ranges;

/// <summary>The grain of a range lives in the region of the first node that can lead it.</summary>
internal sealed class RangeHomes(CatalogCache catalog, HealthMonitor health, LocalRanges local) : IGrainHomes
{
    public GrainType Type { get; } = GrainType.Create(GrainTypes.Range);

    public string? NodeFor(GrainId grain)
    {
        var id = new RangeId(grain.GetIntegerKey());
        if (local.Find(id) is not null || catalog.Find(id) is not { } range)
            return null;
        return health.View.FindCutOff(range.Replicas) is { } region
            ? throw PlacementUnavailableException.OfRegion(region)
            : health.View.FirstToLead(range.Candidates);
    }
}
