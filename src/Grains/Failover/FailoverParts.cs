using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Regions;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Failover;

/// <summary>The parts of a node that fail regions over.</summary>
internal static class FailoverParts
{
    public static void AddFailover(this IServiceCollection services)
    {
        services.AddSingleton<FailoverFence>();
        services.AddSingleton<FailoverSurveys>();
        services.AddSingleton<LostWriteStore>();
        services.AddSingleton<ReplacedReplicas>();
        services.AddSingleton<ForcedFailover>();
        services.AddSingleton<IFailover, RegionFailover>();
        services.AddPart<FailoverDriver>();
    }
}
