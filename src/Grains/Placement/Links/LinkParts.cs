using GrainDb.Grains.Node;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Placement.Links;

/// <summary>What connects a node with the Orleans clusters of other regions.</summary>
internal static class LinkParts
{
    public static void AddRegionLinks(this IServiceCollection services, IRegionNetwork network)
    {
        services.AddSingleton(network);
        services.AddSingleton<ArrivedCalls>();
        services.AddSingleton<IOutgoingGrainCallFilter, RemoteCallFilter>();
        services.AddPart<RegionLinks>();
    }
}
