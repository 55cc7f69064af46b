using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Placement;

namespace GrainDb.Cluster.Tests.Sagas;

/// <summary>Where sagas run in a cluster of three nodes.</summary>
internal static class SagaPlaces
{
    /// <summary>Has a node lead the range of a saga's log, and returns the saga's id.</summary>
    public static async Task<string> PlaceSagaAsync(this GrainDbCluster cluster, string id, int node)
    {
        var range = cluster
            .Service<CatalogCache>(node)
            .Current!.FindActive(SystemKeyspaces.Sagas)!
            .Find(SagaKeys.Log(id))
            .Id;
        await cluster
            .View(node)
            .TransferLeaderAsync(range, cluster.Nodes[node].Name, TestContext.Current.CancellationToken);
        await cluster.UntilAsync(() => Task.FromResult(cluster.Service<LocalRanges>(node).Find(range) is not null));
        return id;
    }

    /// <summary>The nodes with an activation of a saga.</summary>
    public static async Task<string[]> NodesOfSagaAsync(this GrainDbCluster cluster, string id)
    {
        var grains = await cluster.Service<IGrainFactory>(0).GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics();
        return
        [
            .. cluster
                .Nodes.Select(node => node.Name)
                .Where(node => grains.Any(grain => grain.GrainId == new SagaPlace(id, node).ToGrainId())),
        ];
    }
}
