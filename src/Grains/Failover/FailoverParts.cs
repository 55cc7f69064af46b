using GrainDb.Engine.Jobs.Damage;
using GrainDb.Engine.Jobs.Recovery;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Failover;

/// <summary>The parts of a node that fail regions over, and recover ranges.</summary>
internal static class FailoverParts
{
    public static void AddFailover(this IServiceCollection services)
    {
        services.AddSingleton(provider => new FailoverFence(
            provider.GetRequiredService<NodeOptions>().Region,
            provider.GetRequiredService<CatalogCache>(),
            provider.GetRequiredService<HybridLogicalClock>()
        ));
        services.AddSingleton<FailoverSurveys>();
        services.AddSingleton<LostWriteStore>();
        services.AddSingleton<ILostWrites>(provider => provider.GetRequiredService<LostWriteStore>());
        services.AddSingleton<ForcedFailover>();
        services.AddSingleton<IFailover, RegionFailover>();
        services.AddSingleton<RemainsSurveys>();
        services.AddSingleton<IRecovery, RangeRecovery>();
        services.AddSingleton<IRangeDamage, RangeDamage>();
        services.AddPart<FailoverDriver>();
    }
}
