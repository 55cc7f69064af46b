using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Mvc.ApplicationParts;
using Microsoft.Extensions.DependencyInjection;

// MVC would load all types of this assembly in its search for controllers, also those that need Microsoft.OpenApi.
[assembly: ProvideApplicationPartFactory(typeof(NullApplicationPartFactory))]

namespace GrainDb.Api.OpenApi;

/// <summary>
/// Generates the OpenAPI document from a host's routes. A process has only one version of <c>Microsoft.OpenApi</c>, and
/// the application around a node may need another one than ours. So only this class and its transformers name the
/// types of the OpenAPI packages, and a node in a user's silo or test does not call it.
/// </summary>
internal static class GeneratedDocument
{
    public const string Name = "v1";
    public const string Path = $"/openapi/{Name}.json";

    /// <param name="services">The host's services.</param>
    /// <param name="writers">The serializer contexts that write answers with options of their own.</param>
    public static void Add(IServiceCollection services, params JsonSerializerContext[] writers) =>
        services.AddOpenApi(Name, openApi =>
        {
            openApi.CreateSchemaReferenceId = BodySchemas.NameForFramework;
            openApi.AddDocumentTransformer<DocumentTransformer>();
            openApi.AddOperationTransformer(new RouteDocsTransformer(writers));
            openApi.AddOperationTransformer<PermissionTransformer>();
        });

    public static IEndpointConventionBuilder Map(WebApplication app) => app.MapOpenApi(Path);
}
