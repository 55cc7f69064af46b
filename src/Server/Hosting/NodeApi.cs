using GrainDb.Api;
using GrainDb.Api.Health;
using GrainDb.Grains.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Server.Hosting;

/// <summary>The HTTP API of a node in a user's silo or test.</summary>
internal static class NodeApi
{
    public static void Add(IServiceCollection services, IServiceProvider node)
    {
        services.AddGrainDbApi(OptionsOf(node));
        services.AddServicesOfNode(node);
        services.AddSingleton(NodeReadiness.Of(node));
    }

    public static void Map(WebApplication app)
    {
        app.MapGrainDbApi();
        app.MapLiveAndReady();
    }

    /// <summary>The API's limits that follow from the node's settings.</summary>
    private static ApiOptions OptionsOf(IServiceProvider node) =>
        new()
        {
            MaxValueBytes = node.GetRequiredService<NodeOptions>().MaxValueBytes,
            TransitBytes = node.GetRequiredService<StorageOptions>().TransitBytes,
        };
}
