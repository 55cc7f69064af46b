using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Interfaces.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Recovery;

internal static class RecoveryRoutes
{
    public static void MapRecovery(this IEndpointRouteBuilder routes, RecoveryApi api) =>
        routes
            .MapPost("/v1/admin/recover", (Delegate)api.RecoverAsync)
            .WithName("recover")
            .WithTags("Administration")
            .WithSummary("Recover ranges without a majority")
            .Needs(Permission.Admin)
            .WithDescription(
                "Each strong range whose remaining voters are no majority goes on from its newest replica. "
                    + "Each damaged eventual partition without a sound replica goes on with what can be read. "
                    + "Writes that only the lost replicas or the damaged files had are lost."
            )
            .WithHeader(
                KeyRequest.TimeoutHeader,
                "Timeout of the request, not of the operation: 60s by default and at most."
            )
            .WithJsonBody(typeof(RecoveryBody), required: true)
            .WithAnswer(StatusCodes.Status200OK, "The preview. Nothing was done.", typeof(RecoveryPreviewView))
            .WithResponseHeader("Location", "With 202: the operation.")
            .WithAnswer(
                StatusCodes.Status202Accepted,
                "The operation; GET its Location for progress.",
                typeof(OperationView)
            )
            .WithErrors(
                ErrorCode.NodeNotFound,
                ErrorCode.KeyspaceNotFound,
                ErrorCode.WouldLoseReplicas,
                ErrorCode.PlanOutdated
            )
            .WithErrors(ErrorCode.RegionUnreachable, ErrorCode.Unavailable, ErrorCode.OutcomeUnknown)
            .WithErrors(ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType);

    public static void MapGiveUp(this IEndpointRouteBuilder routes, GiveUpApi api) =>
        routes
            .MapPost("/v1/ranges/{id}/give-up", api.GiveUpAsync)
            .WithName("giveUpKeys")
            .WithTags("Administration")
            .WithSummary("Give up unreadable keys")
            .Needs(Permission.Admin)
            .WithDescription(
                "A strong range loses the keys of its damaged blocks, and the older versions that these may hide. "
                    + "It keeps all others."
            )
            .WithPath("id", "The range's number.")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout of the request: 60s by default and at most.")
            .WithJsonBody(typeof(GiveUpBody), required: false)
            .WithAnswer(StatusCodes.Status200OK, "The preview, or what was given up.", typeof(GiveUpView))
            .WithErrors(ErrorCode.RangeNotFound, ErrorCode.PlanOutdated)
            .WithErrors(ErrorCode.RegionUnreachable, ErrorCode.Unavailable, ErrorCode.OutcomeUnknown)
            .WithErrors(ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType);
}
