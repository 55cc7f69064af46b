using GrainDb.Api.Idempotency;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Requests;
using GrainDb.Api.Telemetry;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Keys;

internal static class IntervalRoutes
{
    public static void MapIntervals(this IEndpointRouteBuilder routes, Operations operations, IntervalsApi intervals)
    {
        MapCount(routes, operations.Endpoint("count", intervals.CountAsync));
        MapDelete(routes, operations.Endpoint("delete_range", intervals.DeleteAsync));
    }

    private static void MapCount(IEndpointRouteBuilder routes, RequestDelegate count) =>
        routes
            .MapKey("GET", count, inPath: false, "/v1/count")
            .WithName("countKeys")
            .WithSummary("Count keys")
            .WithDescription(
                "Counts the keys of a strong keyspace between a scan's bounds, in one snapshot. "
                    + "A request that takes more than about a second can end early, with a cursor."
            )
            .OfInterval()
            .WithQuery(KeysApi.AsOfParameter, "A timestamp (16 hex digits) or an RFC 3339 time.")
            .WithReadParameters()
            .WithAnswer(StatusCodes.Status200OK, "The keys that this request counted.", typeof(KeyCount))
            .WithResponseHeader(KeyHeaders.ReadTimestamp, "The snapshot that was read.")
            .WithErrors(KeyRouteDocs.ReadErrors);

    private static void MapDelete(IEndpointRouteBuilder routes, RequestDelegate delete) =>
        routes
            .MapKey("POST", delete, inPath: false, "/v1/delete")
            .RefusingJson()
            .WithName("deleteKeys")
            .WithSummary("Delete keys by prefix or bounds")
            .WithDescription(
                "Deletes at most 10000 keys of a strong keyspace in one transaction. Repeat it with the cursor until "
                    + "there is none. The whole is not atomic, and a key that is written meanwhile may stay."
            )
            .OfInterval()
            .WithQuery(IntervalsApi.AllParameter, "Needed if no bound limits the keys.", ParameterType.Boolean)
            .WithIdempotency()
            .WithCommonParameters()
            .WithAnswer(StatusCodes.Status200OK, "The keys that this request deleted.", typeof(DeletedKeys))
            .WithResponseHeader(KeyHeaders.CommitTimestamp, "From this version on the keys are gone.")
            .WithErrors([.. KeyRouteDocs.WriteErrors, ErrorCode.TransactionConflict]);

    private static IEndpointConventionBuilder OfInterval(this IEndpointConventionBuilder builder) =>
        builder
            .WithTags("Keys")
            .WithPath("keyspace", "Name of the keyspace.")
            .WithBounds()
            .WithQuery(ScanQueries.CursorParameter, "The cursor of the previous response, with the same query.")
            .WithResponseHeader(KeyHeaders.Session, "The session's new token.");
}
