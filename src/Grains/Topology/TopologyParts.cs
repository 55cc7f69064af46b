using GrainDb.Engine.Jobs.Moves;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Topology;

/// <summary>What decides which nodes hold the ranges.</summary>
internal static class TopologyParts
{
    public static void AddTopology(this IServiceCollection services)
    {
        services.AddSingleton<RangeSizes>();
        services.AddSingleton<PartitionMoves>();
        services.AddSingleton<RuleMoves>();
        services.AddSingleton<PlannedFailover>();
        services.AddSingleton<IClusterTopology, ClusterTopology>();
    }
}
