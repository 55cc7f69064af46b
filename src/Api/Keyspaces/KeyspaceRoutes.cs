using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Keyspaces;

internal static class KeyspaceRoutes
{
    private static readonly ErrorCode[] Calls =
    [
        ErrorCode.Unavailable,
        ErrorCode.RegionUnreachable,
        ErrorCode.OutcomeUnknown,
    ];
    private static readonly ErrorCode[] Bodies = [ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType];

    public static void MapKeyspaces(this IEndpointRouteBuilder routes, KeyspacesApi api)
    {
        var group = routes
            .MapGroup("/v1/keyspaces")
            .WithTags("Keyspaces")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.");
        group
            .MapGet("", (Delegate)api.ListAsync)
            .WithName("listKeyspaces")
            .WithSummary("List keyspaces")
            .WithAnswer(StatusCodes.Status200OK, "The keyspaces.", typeof(KeyspaceList))
            .WithErrors(Calls);
        group
            .MapGet("/{name}", api.GetAsync)
            .WithName("getKeyspace")
            .WithSummary("Get a keyspace")
            .WithPath("name", "Its name.")
            .WithAnswer(StatusCodes.Status200OK, "The keyspace.", typeof(KeyspaceView))
            .WithErrors([.. Calls, ErrorCode.KeyspaceNotFound]);
        group
            .MapPut("/{name}", api.PutAsync)
            .Needs(Repetition.Declarer)
            .WithName("putKeyspace")
            .WithSummary("Create a keyspace")
            .WithDescription(
                "Creates a keyspace and its ranges. Every API key that sees a keyspace can repeat its configuration."
            )
            .WithPath("name", $"The name. It must be {KeyspaceName.Rule}.")
            .WithJsonBody(typeof(KeyspaceBody), required: false)
            .WithIdempotency()
            .WithErrors(ErrorCode.IdempotencyAnswerDropped)
            .WithResponseHeader("Location", "With 201: the keyspace.")
            .WithAnswer(StatusCodes.Status201Created, "Created.", typeof(KeyspaceView))
            .WithAnswer(
                StatusCodes.Status200OK,
                "The keyspace exists with the same configuration.",
                typeof(KeyspaceView)
            )
            .WithErrors([
                .. Calls,
                .. Bodies,
                ErrorCode.KeyspaceExists,
                ErrorCode.UnsupportedForFamily,
                ErrorCode.Forbidden,
                ErrorCode.InvalidKey,
                ErrorCode.KeyTooLarge,
            ]);
        group
            .MapPatch("/{name}", api.PatchAsync)
            .WithName("patchKeyspace")
            .WithSummary("Change a keyspace")
            .WithDescription(
                "Changes replication factor, retention, default isolation, regions, split keys or backups. "
                    + "Everything else is fixed at creation. New regions begin an operation. "
                    + "Ranges are split at new split keys in the background."
            )
            .WithPath("name", "Its name.")
            .WithJsonBody(typeof(KeyspaceBody), required: true)
            .WithIdempotency()
            .WithErrors(ErrorCode.IdempotencyAnswerDropped)
            .WithAnswer(StatusCodes.Status200OK, "The changed keyspace.", typeof(KeyspaceView))
            .WithErrors([
                .. Calls,
                .. Bodies,
                ErrorCode.KeyspaceNotFound,
                ErrorCode.UnsupportedForFamily,
                ErrorCode.Forbidden,
            ]);
        group
            .MapDelete("/{name}", api.DeleteAsync)
            .WithName("deleteKeyspace")
            .Needs(Permission.Admin)
            .WithSummary("Delete a keyspace")
            .WithDescription("Deletes a keyspace and all its keys.")
            .WithPath("name", "Its name.")
            .WithQuery(KeyspacesApi.ConfirmParameter, "The name again, as a confirmation.", required: true)
            .WithQuery(
                KeyspacesApi.SkipBackupParameter,
                "true erases it without the last backup that a schedule would take. "
                    + "That also ends the wait of a keyspace that was deleted before.",
                ParameterType.Boolean
            )
            .WithResponseHeader(
                KeyspacesApi.AwaitsBackupHeader,
                "true if the keyspace keeps its disk space and its name until the next scheduled backup has saved it."
            )
            .WithIdempotency()
            .WithErrors(ErrorCode.IdempotencyAnswerDropped)
            .WithAnswer(
                StatusCodes.Status204NoContent,
                "The keyspace is deleted. The nodes delete its files in the background."
            )
            .WithErrors([.. Calls, ErrorCode.KeyspaceNotFound, ErrorCode.Forbidden]);
    }

    public static void MapKeyspacePlans(this IEndpointRouteBuilder routes, KeyspacePlanApi api) =>
        routes
            .MapPost("/v1/keyspaces/{name}/plan", api.PlanAsync)
            .WithTags("Keyspaces")
            .WithName("planKeyspace")
            .WithSummary("Plan a change of regions")
            .WithDescription(
                "Tells what a PATCH with this body would move, and what a write would cost afterwards. Changes nothing."
            )
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithPath("name", "Its name.")
            .WithJsonBody(typeof(KeyspaceBody), required: true)
            .WithAnswer(StatusCodes.Status200OK, "The plan.", typeof(KeyspacePlan))
            .WithErrors([.. Calls, .. Bodies, ErrorCode.KeyspaceNotFound, ErrorCode.Forbidden]);
}
