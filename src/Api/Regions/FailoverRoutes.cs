using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Interfaces.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Regions;

internal static class FailoverRoutes
{
    public static void MapFailover(this IEndpointRouteBuilder routes, FailoverApi api) =>
        routes
            .MapPost("/v1/regions/{name}/failover", api.FailOverAsync)
            .WithName("failOver")
            .WithTags("Regions")
            .WithSummary("Fail a region over")
            .Needs(Permission.Admin)
            .WithDescription(
                "Gives the strong ranges of a region another home. A planned failover loses nothing. "
                    + "A forced one loses every write after acceptLossAfter."
            )
            .WithPath("name", "The old home.")
            .WithHeader(
                KeyRequest.TimeoutHeader,
                "Timeout of the request, not of the operation: 60s by default and at most."
            )
            .WithJsonBody(typeof(FailoverBody), required: true)
            .WithAnswer(
                StatusCodes.Status200OK,
                "The preview of a forced failover. Nothing was done.",
                typeof(FailoverPreviewView)
            )
            .WithResponseHeader("Location", "With 202: the operation.")
            .WithAnswer(
                StatusCodes.Status202Accepted,
                "The operation; GET its Location for progress.",
                typeof(OperationView)
            )
            .WithErrors(
                ErrorCode.RegionNotFound,
                ErrorCode.KeyspaceNotFound,
                ErrorCode.PlanOutdated,
                ErrorCode.RegionUnreachable,
                ErrorCode.Unavailable,
                ErrorCode.OutcomeUnknown
            )
            .WithErrors(ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType);
}
