using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Telemetry;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Conflicts;

internal static class ConflictRoutes
{
    private const string Tag = "Conflicts";

    public static void MapConflicts(this IEndpointRouteBuilder routes, Operations operations, ConflictsApi api)
    {
        var list = operations.Endpoint("conflicts", api.ListAsync);
        routes
            .MapGet("/v1/conflicts", list)
            .WithMetadata(list.Method)
            .WithName("listConflicts")
            .WithTags(Tag)
            .WithSummary("List resolved conflicts")
            .WithDescription(
                "Conflicts of an eventual keyspace that were resolved by timestamp or by a later write, "
                    + "with the values that lost; newest first. Each replica keeps the newest 1024, at most 4 MiB. "
                    + "Of a strong keyspace: the writes that forced failovers lost, one entry each."
            )
            .WithQuery(ConflictsApi.KeyspaceParameter, "Name of the keyspace.", required: true)
            .WithQuery(
                ConflictsApi.LimitParameter,
                "Entries of a page, 1 to 1000; 100 by default.",
                ParameterType.Integer
            )
            .WithQuery(ConflictsApi.CursorParameter, "The cursor of the previous page, of the same keyspace.")
            .WithExactValues()
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithAnswer(StatusCodes.Status200OK, "A page.", typeof(ConflictList))
            .WithErrors(
                ErrorCode.KeyspaceNotFound,
                ErrorCode.SnapshotTooOld,
                ErrorCode.UnsupportedForFamily,
                ErrorCode.Overloaded,
                ErrorCode.Unavailable,
                ErrorCode.RegionUnreachable
            );
        var resolve = operations.Endpoint("resolveConflict", api.ResolveAsync);
        routes
            .MapPost("/v1/conflicts/{id}/resolve", resolve)
            .WithMetadata(resolve.Method)
            .WithName("resolveConflict")
            .WithTags(Tag)
            .WithSummary("Resolve a conflict")
            .WithDescription(
                "Accepts the current value, or replaces it by a loser, a new value or a deletion. "
                    + "The conflict is then removed from the list."
            )
            .WithPath(ConflictsApi.IdParameter, "The id from the list.")
            .WithJsonBody(typeof(ResolveBody), required: true)
            .WithIdempotency()
            .WithQuery(Consistency.Parameter, "The same as GrainDb-Consistency.")
            .WithHeader(
                Consistency.Header,
                "How many replicas must store the write: one, quorum (default), all or w=n. "
                    + EventualDocs.RegionLevels
            )
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout: 10s by default, at most 60s.")
            .WithAnswer(StatusCodes.Status200OK, "The conflict is resolved.", typeof(ResolvedConflict))
            .WithEventualHeaders(write: true)
            .WithErrors([
                .. KeyRouteDocs.EventualWriteErrors,
                ErrorCode.ConflictNotFound,
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType,
            ]);
    }
}
