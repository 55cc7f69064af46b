using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Admin;

internal static class AccessRoutes
{
    public static void MapAccess(this IEndpointRouteBuilder routes, ApiKeysApi keys, AuditApi audit)
    {
        var group = routes
            .MapGroup("/v1/admin")
            .Needs(Permission.Admin)
            .WithTags("Access")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithErrors(ErrorCode.Unavailable);
        group
            .MapPost("/keys", (Delegate)keys.CreateAsync)
            .WithName("createApiKey")
            .WithSummary("Create an API key")
            .WithDescription("The key works at every node at once. Only this response has its secret.")
            .WithJsonBody(typeof(ApiKeyBody), required: true)
            .WithAnswer(StatusCodes.Status201Created, "The key with its secret.", typeof(ApiKeyView))
            .WithErrors(
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType,
                ErrorCode.InvalidKey,
                ErrorCode.OutcomeUnknown
            );
        group
            .MapGet("/keys", (Delegate)keys.ListAsync)
            .WithName("listApiKeys")
            .WithSummary("List API keys")
            .WithDescription("Oldest first, with those that have expired.")
            .WithAnswer(StatusCodes.Status200OK, "The keys without their secrets.", typeof(ApiKeyList));
        group
            .MapDelete("/keys/{id}", keys.RevokeAsync)
            .WithName("revokeApiKey")
            .WithSummary("Revoke an API key")
            .WithDescription(
                "Within about two seconds, "
                    + "all nodes that reach the cluster refuse the key and end its running requests."
            )
            .WithPath("id", "The id of the key, not its secret.")
            .WithAnswer(StatusCodes.Status204NoContent, "The key is revoked.")
            .WithErrors(ErrorCode.ApiKeyNotFound, ErrorCode.OutcomeUnknown);
        group
            .MapGet("/audit", (Delegate)audit.ListAsync)
            .WithName("listAuditEntries")
            .WithSummary("Read the audit log")
            .WithDescription(
                "The administrative acts of the last 365 days at nodes that require API keys, newest first."
            )
            .WithQuery("cursor", "The cursor of the previous page.")
            .WithQuery(
                "limit",
                $"Most entries of a page, 1 to {AuditApi.MaxLimit}; {AuditApi.DefaultLimit} by default.",
                ParameterType.Integer
            )
            .WithAnswer(StatusCodes.Status200OK, "A page of entries.", typeof(AuditPage));
        routes
            .MapGet("/v1/whoami", CallerApi.Get)
            .Needs(Permission.AnyKey)
            .WithTags("Access")
            .WithName("getCaller")
            .WithSummary("Get your own role and scopes")
            .WithDescription("Describes the API key of this request.")
            .WithAnswer(StatusCodes.Status200OK, "What the caller may do.", typeof(CallerView));
    }
}
