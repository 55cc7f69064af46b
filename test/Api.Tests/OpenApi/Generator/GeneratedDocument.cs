using GrainDb.Api.Leases;
using GrainDb.Api.OpenApi;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.OpenApi;

namespace GrainDb.Api.Tests.OpenApi.Generator;

/// <summary>
/// Generates the OpenAPI document from a host's routes. It becomes <c>docs/openapi.json</c>, which every host serves
/// as its <see cref="StoredDocument"/>.
/// </summary>
internal static class GeneratedDocument
{
    public static void Add(IServiceCollection services) => services.AddOpenApi(StoredDocument.Name, openApi =>
        {
            openApi.CreateSchemaReferenceId = BodySchemas.NameForFramework;
            openApi.AddDocumentTransformer<DocumentTransformer>();
            openApi.AddOperationTransformer(new RouteDocsTransformer(LeaseJson.Default));
            openApi.AddOperationTransformer<PermissionTransformer>();
        });

    public static async Task<string> WriteAsync(IServiceProvider services, CancellationToken cancellationToken)
    {
        var document = await services
            .GetRequiredKeyedService<IOpenApiDocumentProvider>(StoredDocument.Name)
            .GetOpenApiDocumentAsync(cancellationToken);
        return await document.SerializeAsJsonAsync(OpenApiSpecVersion.OpenApi3_1, cancellationToken);
    }
}
