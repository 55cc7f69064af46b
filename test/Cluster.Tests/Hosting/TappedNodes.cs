using GrainDb.Engine.Wiring;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Hosting;

internal static class TappedNodes
{
    /// <summary>Changes the taps that a node has so far.</summary>
    public static void Tap(this IServiceCollection services, Func<NodeTaps, NodeTaps> change) =>
        services.AddSingleton(
            change(
                services.LastOrDefault(each => each.ServiceType == typeof(NodeTaps))?.ImplementationInstance as NodeTaps
                    ?? NodeTaps.None
            )
        );
}
