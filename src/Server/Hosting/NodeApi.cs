using System.Text.Json;
using System.Text.Json.Nodes;
using GrainDb.Api;
using GrainDb.Api.OpenApi;
using GrainDb.Grains.Hosting;
using GrainDb.Silo.Health;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Server.Hosting;

/// <summary>
/// The HTTP API of a node in a user's silo or test. Its OpenAPI document is a stored copy, because the user's program
/// may have a version of <c>Microsoft.OpenApi</c> with which <see cref="GeneratedDocument"/> cannot run.
/// </summary>
internal static class NodeApi
{
    public static void Add(IServiceCollection services, IServiceProvider node)
    {
        GrainDbApi.AddRoutes(services, OptionsOf(node));
        services.AddServicesOfNode(node);
        services.AddSingleton(NodeReadiness.Of(node));
    }

    public static void Map(WebApplication app)
    {
        var document = new Lazy<byte[]>(() => ReadDocument(app.Services.GetRequiredService<EndpointDataSource>()));
        GrainDbApi.MapRoutes(app, () =>
            app.MapGet(GeneratedDocument.Path, context =>
                TypedResults.Bytes(document.Value, "application/json;charset=utf-8").ExecuteAsync(context)
            )
        );
        app.MapLiveAndReady();
    }

    /// <summary>The API's limits that follow from the node's settings.</summary>
    private static ApiOptions OptionsOf(IServiceProvider node) =>
        new()
        {
            MaxValueBytes = node.GetRequiredService<NodeOptions>().MaxValueBytes,
            TransitBytes = node.GetRequiredService<StorageOptions>().TransitBytes,
        };

    /// <summary>The copy is that of the program <c>graindb</c>, which has some more routes.</summary>
    private static byte[] ReadDocument(EndpointDataSource routes)
    {
        using var stored = typeof(NodeApi).Assembly.GetManifestResourceStream("openapi.json")!;
        var document = JsonNode.Parse(stored)!;
        var paths = document["paths"]!.AsObject();
        var served = routes
            .Endpoints.OfType<RouteEndpoint>()
            .Select(route => route.RoutePattern.RawText!.Replace("**", "", StringComparison.Ordinal).TrimEnd('/'));
        foreach (var missing in paths.Select(path => path.Key).Except(served, StringComparer.Ordinal).ToList())
            paths.Remove(missing);
        return JsonSerializer.SerializeToUtf8Bytes(document);
    }
}
