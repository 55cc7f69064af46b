using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Regions;

namespace GrainDb.Grains.Nodes;

/// <summary>
/// Shows the regions. It never waits for the catalog, and only briefly for other nodes: operators ask most when a
/// link is cut.
/// </summary>
internal sealed class RegionViews(
    NodeOptions node,
    CatalogCache catalog,
    LiveNodes live,
    HybridLogicalClock clock,
    IGrainFactory grains,
    TimeProvider time
) : IRegions
{
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromMilliseconds(700);

    public async Task<IReadOnlyList<RegionStatus>> GetRegionsAsync(CancellationToken cancellationToken)
    {
        if (catalog.Current is not { } snapshot || !clock.IsSettled)
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.Unavailable, $"node {node.Name} is still starting")
            );
        var asked = clock.Now();
        var nodes = snapshot
            .Ranges.Where(range => range.Readers is not null)
            .SelectMany(range => range.AllReplicas, (_, replica) => replica.Node)
            .Distinct(StringComparer.Ordinal);
        var reports = await Task.WhenAll(nodes.Where(IsLive).Select(name => ReportAsync(name, cancellationToken)));
        var byId = reports
            .SelectMany(replicas => replicas)
            .DistinctBy(report => report.Replica)
            .ToDictionary(report => report.Replica);
        return new RegionStatusBuilder(snapshot, byId, asked).Build(node.Name, IsLive);
    }

    private bool IsLive(string name) => live.Find(name) is not null;

    private async Task<ReplicaReport[]> ReportAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return (
                await grains.GetGrain<INodeGrain>(name).ReportAsync().WaitAsync(ReportTimeout, time, cancellationToken)
            ).Replicas;
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            return [];
        }
    }
}
