using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Telemetry;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Crdts;

internal static class CrdtRoutes
{
    private const string Root = "/v1/crdt";
    private const string Tag = "Data types";

    public static void MapCrdts(this IEndpointRouteBuilder routes, Operations operations, CrdtApi api)
    {
        foreach (var inPath in new[] { true, false })
        {
            routes
                .MapKey("POST", operations.Endpoint("operate", api.PostAsync), inPath, Root)
                .Addressed(inPath, "operateCrdt")
                .WithTags(Tag)
                .WithSummary(KeyRouteDocs.Summary("Change a data type", inPath))
                .WithDescription(
                    "Changes a counter, set, map or register. The keyspace's conflict policy determines the data type."
                )
                .WithJsonBody(typeof(CrdtBody), required: true)
                .WithIdempotency()
                .WithEventualParameters(write: true)
                .WithHeader(CrdtApi.PreferHeader, "return=minimal: the response is 204, without the new content.")
                .WithAnswer(
                    StatusCodes.Status200OK,
                    "The new content at the replica that coordinated the write.",
                    typeof(CrdtView)
                )
                .WithAnswer(
                    StatusCodes.Status204NoContent,
                    "Done, with Prefer: return=minimal. Or the same request took effect earlier, and the key is gone."
                )
                .WithEventualHeaders(write: true)
                .WithErrors([
                    .. KeyRouteDocs.EventualWriteErrors,
                    ErrorCode.RequestTooLarge,
                    ErrorCode.UnsupportedMediaType,
                ]);
            routes
                .MapKey("GET", operations.Endpoint("getCrdt", api.GetAsync), inPath, Root)
                .Addressed(inPath, "getCrdt")
                .WithTags(Tag)
                .WithSummary(KeyRouteDocs.Summary("Read a data type", inPath))
                .WithEventualParameters(write: false)
                .WithAnswer(StatusCodes.Status200OK, "The data type and its content.", typeof(CrdtView))
                .WithEventualHeaders(write: false)
                .WithErrors([.. KeyRouteDocs.EventualReadErrors, ErrorCode.KeyNotFound]);
        }
    }
}
