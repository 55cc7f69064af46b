using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Telemetry;
using GrainDb.Shared.Writes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Bulk;

/// <summary>The routes for many keys of an eventual keyspace.</summary>
internal static class BulkRoutes
{
    private const string Tag = "Keys";

    public static void MapBulk(this IEndpointRouteBuilder routes, Operations operations, ListApi list, LoadApi load)
    {
        MapList(routes, operations.Endpoint("list", list.GetAsync));
        MapLoad(routes, operations.Endpoint("load", load.PostAsync));
    }

    private static void MapList(IEndpointRouteBuilder routes, RequestDelegate list) =>
        routes
            .MapKey("GET", list, inPath: false, "/v1/list")
            .WithName("listKeys")
            .WithTags(Tag)
            .WithSummary("List an eventual keyspace")
            .WithDescription(
                "Returns a page of keys, in no useful order and without a snapshot. All pages together have each key "
                    + "at most once. A key that is written or deleted meanwhile may or may not appear. "
                    + "Any node takes the cursor, and it does not expire. Unlike a get, a listing repairs no replica."
            )
            .WithPath("keyspace", "Name of the keyspace.")
            .WithQuery("prefix", "Only keys that begin with this string. The database still reads all keys.")
            .WithQuery("prefix64", "The prefix as base64url.")
            .WithQuery(
                "limit",
                "Most keys of a page, 1 to 10000; 100 by default. A page also ends after 4 MiB, or about a second.",
                ParameterType.Integer
            )
            .WithQuery("keysOnly", "Leave the values out.", ParameterType.Boolean)
            .WithExactValues()
            .WithQuery(ScanQueries.CursorParameter, "The cursor of the previous page, with the same prefix.")
            .WithLevel("one, quorum (default), all or r=n: so many replicas must respond. ")
            .WithAnswer(StatusCodes.Status200OK, "A page.", typeof(ListPage))
            .WithErrors(KeyRouteDocs.EventualReadErrors);

    private static void MapLoad(IEndpointRouteBuilder routes, RequestDelegate load) =>
        routes
            .MapPost("/v1/load", load)
            .WithMetadata(load.Method)
            .WithName("loadKeys")
            .WithTags(Tag)
            .WithSummary("Load an eventual keyspace")
            .WithDescription(
                "Stores up to 10000 values. Each replaces the values that a read of its key finds. "
                    + "The load is not atomic: after outcome_unknown, send it again."
            )
            .WithBody("A frame of puts, which docs/formats/writes.md describes.", new ContentDoc(WriteFrame.MediaType))
            .WithLevel("one, quorum (default), all or w=n: so many replicas must respond, and store each row durably. ")
            .WithNotAfter()
            .WithAnswer(StatusCodes.Status200OK, "All rows are stored, except those that it lists.", typeof(LoadedRows))
            .WithErrors([
                .. KeyRouteDocs.EventualWriteErrors,
                ErrorCode.RequestTooLarge,
                ErrorCode.TransactionTooLarge,
                ErrorCode.UnsupportedMediaType,
            ]);

    private static IEndpointConventionBuilder WithLevel(this IEndpointConventionBuilder builder, string levels) =>
        builder
            .WithQuery(Consistency.Parameter, "The same as GrainDb-Consistency.")
            .WithHeader(Consistency.Header, levels + EventualDocs.RegionLevels)
            .WithHeader(
                KeyRequest.TimeoutHeader,
                "Timeout of the operation, like 500ms or 2s: 10s by default, at most 60s."
            );
}
