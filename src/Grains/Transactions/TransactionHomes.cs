using GrainDb.Engine.Outcomes;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <summary>A transaction's grain lives in the region that its id names.</summary>
internal sealed class TransactionHomes(TransactionRegions regions, LiveNodes live, HealthMonitor health) : IGrainHomes
{
    public GrainType Type { get; } = GrainType.Create(GrainTypes.Transaction);

    public string? NodeFor(GrainId grain) =>
        live.HasRemoteNodes
        && TransactionId.TryParse(grain.Key.ToString(), out var id)
        && regions.OriginOf(id) is { } region
            ? live.EntranceTo(region, grain, health.View)
            : null;
}
