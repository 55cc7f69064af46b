using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Grains.Placement;

namespace GrainDb.Cluster.Tests.Nodes;

/// <summary>What each node knows of the cluster.</summary>
internal static class NodeViews
{
    /// <summary>
    /// Lets every running node learn which nodes are live and where the ranges are. A node with an older view may
    /// refuse an eventual request as unavailable, however much time the request has.
    /// </summary>
    public static async Task RefreshViewsAsync(this GrainDbCluster cluster)
    {
        foreach (var node in Enumerable.Range(0, cluster.Nodes.Count).Where(index => cluster.Nodes[index].IsRunning))
        {
            await cluster.Service<LiveNodes>(node).RefreshAsync(TestContext.Current.CancellationToken);
            await cluster.Service<MetaRequests>(node).RefreshAsync(TestContext.Current.CancellationToken);
        }
    }
}
