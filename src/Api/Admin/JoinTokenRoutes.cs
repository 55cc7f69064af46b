using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Interfaces.Access;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Admin;

internal static class JoinTokenRoutes
{
    public static void MapJoinTokens(this IEndpointRouteBuilder routes, JoinTokensApi tokens)
    {
        var group = routes
            .MapGroup("/v1/admin")
            .Needs(Permission.Admin)
            .WithTags("Access")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithErrors(ErrorCode.Unavailable, ErrorCode.UnsupportedForFamily);
        group
            .MapPost("/tokens", (Delegate)tokens.CreateAsync)
            .WithName("createJoinToken")
            .WithSummary("Create a join token")
            .WithDescription(
                "New nodes join the cluster with it. Only this response has its secret. "
                    + $"Only a cluster with its own membership has tokens, at most {JoinTokenLimits.MaxTokens}."
            )
            .WithJsonBody(typeof(JoinTokenBody), required: true)
            .WithAnswer(StatusCodes.Status201Created, "The token with its secret.", typeof(JoinTokenView))
            .WithErrors(ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType, ErrorCode.OutcomeUnknown);
        group
            .MapGet("/tokens", (Delegate)tokens.ListAsync)
            .WithName("listJoinTokens")
            .WithSummary("List join tokens")
            .WithDescription("Oldest first.")
            .WithAnswer(StatusCodes.Status200OK, "The tokens without their secrets.", typeof(JoinTokenList));
        group
            .MapDelete("/tokens/{id}", tokens.RevokeAsync)
            .WithName("revokeJoinToken")
            .WithSummary("Revoke a join token")
            .WithDescription("No further node can join with it. Nodes that have joined with it stay in the cluster.")
            .WithPath("id", "The id of the token, not its secret.")
            .WithAnswer(StatusCodes.Status204NoContent, "The token is revoked.")
            .WithErrors(ErrorCode.JoinTokenNotFound, ErrorCode.OutcomeUnknown);
    }
}
