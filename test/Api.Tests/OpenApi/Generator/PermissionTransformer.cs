using System.Text.Json.Nodes;
using GrainDb.Api.Access;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.OpenApi;

namespace GrainDb.Api.Tests.OpenApi.Generator;

/// <summary>
/// Writes the <see cref="Permission"/> of a route into the OpenAPI document, for people and for programs.
/// </summary>
internal sealed class PermissionTransformer : IOpenApiOperationTransformer
{
    public Task TransformAsync(
        OpenApiOperation operation,
        OpenApiOperationTransformerContext context,
        CancellationToken cancellationToken
    )
    {
        if (
            context.Description.ActionDescriptor.EndpointMetadata.OfType<Permission>().LastOrDefault()
            is not { } permission
        )
            return Task.CompletedTask;
        var role = Permission.NameOf(permission.Role);
        var scopes = permission.AdmitsScopes ? ", also with scopes" : "";
        operation.Description = $"{operation.Description}\n\nRole: {role}{scopes}.".TrimStart();
        operation.AddExtension("x-role", new JsonNodeExtension(JsonValue.Create(role)));
        operation.AddExtension("x-scopes", new JsonNodeExtension(JsonValue.Create(permission.AdmitsScopes)));
        return Task.CompletedTask;
    }
}
