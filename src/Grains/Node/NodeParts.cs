using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Node;

/// <summary>Registers the parts of a node that start and stop with it.</summary>
internal static class NodeParts
{
    /// <summary>
    /// Registers a singleton that starts and stops with the node, at its stage (<see cref="NodeStage"/>).
    /// </summary>
    public static void AddPart<T>(this IServiceCollection services)
        where T : class, ILifecycleParticipant<ISiloLifecycle>
    {
        services.AddSingleton<T>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => provider.GetRequiredService<T>());
    }
}
