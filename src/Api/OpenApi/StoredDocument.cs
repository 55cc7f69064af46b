using System.Text.Json;
using System.Text.Json.Nodes;
using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Api.OpenApi;

/// <summary>
/// Serves <c>docs/openapi.json</c>, which <c>test/Api.Tests</c> generates from the routes. No host generates it,
/// because a process has only one version of <c>Microsoft.OpenApi</c>, and the user's program must be free to choose
/// it.
/// </summary>
internal static class StoredDocument
{
    public const string Name = "v1";
    public const string SecurityScheme = "apiKey";

    public static void MapDocument(this IEndpointRouteBuilder routes)
    {
        var document = new Lazy<byte[]>(() => Read(routes.ServiceProvider.GetRequiredService<EndpointDataSource>()));
        routes
            .MapGet($"/openapi/{Name}.json", context =>
                TypedResults.Bytes(document.Value, "application/json;charset=utf-8").ExecuteAsync(context)
            )
            .Needs(Permission.Manual)
            .WithCacheControl(Caching.Revalidated);
    }

    /// <summary>Leaves out the paths that this host lacks. Only the program <c>graindb</c> has all.</summary>
    private static byte[] Read(EndpointDataSource routes)
    {
        using var stored = typeof(StoredDocument).Assembly.GetManifestResourceStream("openapi.json")!;
        var document = JsonNode.Parse(stored)!;
        var paths = document["paths"]!.AsObject();
        var served = routes
            .Endpoints.OfType<RouteEndpoint>()
            .Select(route => route.RoutePattern.RawText?.Replace("**", "", StringComparison.Ordinal).TrimEnd('/'));
        foreach (var missing in paths.Select(path => path.Key).Except(served, StringComparer.Ordinal).ToList())
            paths.Remove(missing!);
        return JsonSerializer.SerializeToUtf8Bytes(document);
    }
}
