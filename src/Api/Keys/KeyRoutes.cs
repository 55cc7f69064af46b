using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Telemetry;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Keys;

internal static class KeyRoutes
{
    private const string Root = "/v1/kv";
    private const string Tag = "Keys";
    private const string Explained = $"{KeyRequest.ExplainParameter}=true";

    public static void MapKeys(
        this IEndpointRouteBuilder routes,
        Operations operations,
        KeysApi keys,
        ScanApi scans,
        HistoryApi history,
        BatchApi batches
    )
    {
        var put = operations.Endpoint("put", keys.PutAsync);
        var get = operations.Endpoint("get", keys.GetAsync);
        var head = operations.Endpoint("head", keys.GetAsync);
        var delete = operations.Endpoint("delete", keys.DeleteAsync);
        var scan = operations.Endpoint("scan", scans.ScanAsync);
        var read = KeyRouteDocs.ReadOrScan(get, scan);

        foreach (var inPath in new[] { true, false })
        {
            MapPut(routes, put, inPath);
            MapDelete(routes, delete, inPath);
            MapHead(routes, head, inPath);
            MapHistory(routes, operations.Endpoint("history", history.GetAsync), inPath);
        }

        MapGet(routes, read);
        MapScan(routes, read);
        MapBatch(routes, operations.Endpoint("batch", batches.PostAsync));
    }

    private static void MapPut(IEndpointRouteBuilder routes, RequestDelegate put, bool inPath) =>
        routes
            .MapKey("PUT", put, inPath, Root)
            .Addressed(inPath, "putKey")
            .WithTags(Tag)
            .WithSummary(KeyRouteDocs.Summary("Store a value", inPath))
            .WithDescription(
                "Returns when the value is durable on a majority of the range's replicas. "
                    + "With consistency all, it waits for all replicas until the timeout. On "
                    + "eventual keyspaces it waits for as many replicas as the consistency says."
            )
            .WithQuery(
                KeyRequest.ExplainParameter,
                "Return the reply of each replica, as a WriteExplanation or an EventualWriteExplanation.",
                ParameterType.Boolean
            )
            .WithQuery(KeyWrites.TimeToLiveParameter, KeyRouteDocs.TimeToLiveText)
            .WithQuery(LeasedPuts.Parameter, LeasedPuts.Text)
            .WithQuery(UniqueNames.Parameter, UniqueNames.Text)
            .WithHeader(
                KeyHeaders.ExpiresAt,
                "On eventual keyspaces: when the value expires, RFC 3339, as a read gave it. Overrides ttl."
            )
            .WithWriteParameters()
            .WithValueBody()
            .WithAnswer(StatusCodes.Status201Created, "The key did not exist before. No body, unless explain=true.")
            .WithAnswer(StatusCodes.Status200OK, "The key existed before. No body, unless explain=true.")
            .WithVariant(
                Explained,
                "How the write was carried out, in a strong or an eventual keyspace.",
                ContentDoc.Json(typeof(WriteExplanation), typeof(EventualWriteExplanation))
            )
            .WithResponseHeader("ETag", "The new version in quotes.")
            .WithResponseHeader(KeyHeaders.LeaseDigest, "The digest of the key's lease; absent for none.")
            .WithWriteHeaders()
            .WithErrors([
                .. KeyRouteDocs.WriteErrors,
                .. UniqueNames.Errors,
                ErrorCode.LeaseEnded,
                ErrorCode.TransactionConflict,
            ]);

    private static void MapDelete(IEndpointRouteBuilder routes, RequestDelegate delete, bool inPath) =>
        routes
            .MapKey("DELETE", delete, inPath, Root)
            .Addressed(inPath, "deleteKey")
            .WithTags(Tag)
            .WithSummary(KeyRouteDocs.Summary("Delete a key", inPath))
            .WithDescription("Succeeds also if the key does not exist, unless you send If-Match.")
            .WithWriteParameters()
            .WithAnswer(StatusCodes.Status204NoContent, "The key does not exist any longer.")
            .WithResponseHeader(
                KeyHeaders.Existed,
                "true if the key existed, else false. On eventual keyspaces: at the replica that took the delete."
            )
            .WithWriteHeaders()
            .WithErrors(KeyRouteDocs.WriteErrors);

    private static void MapGet(IEndpointRouteBuilder routes, RequestDelegate read) =>
        routes
            .MapKey("GET", read, inPath: true, Root)
            .Addressed(inPath: true, "getKey")
            .WithTags(Tag)
            .WithSummary("Read a value")
            .WithDescription(
                "Reads the newest value by default. With GrainDb-Consistency a nearby replica can respond "
                    + "with an older one, and with asOf you read the past."
            )
            .WithGetParameters()
            .WithQuery(
                KeyRequest.ExplainParameter,
                "Return how the read was served instead of the value: a ReadExplanation or an EventualReadExplanation.",
                ParameterType.Boolean
            )
            .WithAnswer(
                StatusCodes.Status200OK,
                "The stored bytes with their content type. Headers keep browsers from running them (nosniff, sandbox).",
                KeyRouteDocs.StoredValue
            )
            .WithVariant(
                Explained,
                "How the read was served, in a strong or an eventual keyspace.",
                ContentDoc.Json(typeof(ReadExplanation), typeof(EventualReadExplanation))
            )
            .WithAnswer(
                StatusCodes.Status300MultipleChoices,
                "On eventual keyspaces: the key has several concurrent values. " + "There is no Location header.",
                typeof(Siblings)
            )
            .WithReadHeaders()
            .WithErrors([.. KeyRouteDocs.ReadErrors, ErrorCode.KeyNotFound, ErrorCode.VersionMismatch]);

    private static void MapHead(IEndpointRouteBuilder routes, RequestDelegate head, bool inPath) =>
        routes
            .MapKey("HEAD", head, inPath, Root)
            .Addressed(inPath, "headKey")
            .WithTags(Tag)
            .WithSummary(KeyRouteDocs.Summary("Check a key", inPath))
            .WithDescription("Returns the same as GET, without the value.")
            .WithGetParameters()
            .WithAnswer(StatusCodes.Status200OK, "The key exists.")
            .WithAnswer(StatusCodes.Status300MultipleChoices, "The key has several concurrent values.")
            .WithReadHeaders()
            .WithErrors([.. KeyRouteDocs.ReadErrors, ErrorCode.KeyNotFound, ErrorCode.VersionMismatch]);

    private static void MapScan(IEndpointRouteBuilder routes, RequestDelegate read) =>
        routes
            .MapKey("GET", read, inPath: false, Root)
            .WithName("scanKeys")
            .WithTags(Tag)
            .WithSummary("Scan a keyspace")
            .WithDescription(
                "Returns a page of keys. All pages of a scan have the same snapshot. "
                    + "With ?key64=, a key as base64url, the request is no scan: "
                    + "it has the parameters and responses of getKey."
            )
            .WithScan()
            .WithQuery(
                ScanApi.SnapshotParameter,
                "With false, the page continues from the cursor's position in the present. Not with asOf.",
                ParameterType.Boolean
            )
            .WithQuery(KeysApi.AsOfParameter, "A timestamp (16 hex digits) or an RFC 3339 time.")
            .WithReadParameters()
            .WithReadHeaders()
            .WithErrors([.. KeyRouteDocs.ReadErrors, ErrorCode.KeyNotFound, ErrorCode.VersionMismatch]);

    private static void MapHistory(IEndpointRouteBuilder routes, RequestDelegate history, bool inPath) =>
        routes
            .MapKey("GET", history, inPath, "/v1/history")
            .Addressed(inPath, "getHistory")
            .WithTags(Tag)
            .WithSummary(KeyRouteDocs.Summary("Get a key's history", inPath))
            .WithDescription(
                "Returns the retained versions of a key, newest first. "
                    + "The leader always responds, whatever the consistency is."
            )
            .WithQuery(
                HistoryApi.LimitParameter,
                "Most versions of a page, 1 to 1000; 1000 by default. A page also ends after 4 MiB of values.",
                ParameterType.Integer
            )
            .WithQuery(ScanQueries.CursorParameter, "The cursor of the previous page.")
            .WithExactValues()
            .WithReadParameters()
            .WithAnswer(
                StatusCodes.Status200OK,
                "The versions; an empty list for a key without any.",
                typeof(KeyHistory)
            )
            .WithResponseHeader(
                KeyHeaders.ServedBy,
                "The replica that responded: region=eu, range=17, node=node2, role=leader."
            )
            .WithResponseHeader(KeyHeaders.Session, "The session's token.")
            .WithErrors(KeyRouteDocs.ReadErrors);

    private static void MapBatch(IEndpointRouteBuilder routes, RequestDelegate batch) =>
        routes
            .MapPost("/v1/batch", batch)
            .WithMetadata(batch.Method)
            .WithName("postBatch")
            .Needs(Permission.ScopedReader)
            .WithTags(Tag)
            .WithSummary("Run many operations")
            .WithDescription(
                "Runs at most 1000 operations: those on the same key in order, others in parallel. "
                    + "The batch is not atomic."
            )
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout of the whole batch: 10s by default, at most 60s.")
            .WithHeader(KeyRequest.SessionHeader, "The session's token.")
            .WithExactValues()
            .WithJsonBody(typeof(BatchBody), required: true)
            .WithIdempotency()
            .WithFinalRefusals()
            .WithAnswer(
                StatusCodes.Status200OK,
                "One result per operation, each with the status that a single request would have.",
                typeof(BatchResults)
            )
            .WithResponseHeader(KeyHeaders.Session, "The session's token.")
            .WithErrors(
                ErrorCode.RequestTooLarge,
                ErrorCode.UnsupportedMediaType,
                ErrorCode.UnsupportedForFamily,
                ErrorCode.Overloaded
            );

    private static IEndpointConventionBuilder WithGetParameters(this IEndpointConventionBuilder builder) =>
        builder
            .WithQuery(KeysApi.AsOfParameter, "A timestamp (16 hex digits) or an RFC 3339 time.")
            .WithExactValues()
            .WithReadConditions()
            .WithReadParameters();

    private static IEndpointConventionBuilder WithWriteParameters(this IEndpointConventionBuilder builder) =>
        builder
            .WithWriteConditions()
            .WithIdempotency()
            .WithFinalRefusals()
            .WithErrors(ErrorCode.LevelNotReached)
            .WithQuery(Consistency.Parameter, "The same as GrainDb-Consistency.")
            .WithHeader(
                Consistency.Header,
                "quorum (default): wait until the write is durable on a majority of the replicas. "
                    + "all: wait for all voters. regions=n: wait until n regions, the home included, "
                    + "have it on a voter or a reader. If they have not confirmed it by the timeout, the "
                    + "response is level_not_reached, although the write has taken effect. "
                    + EventualDocs.WriteLevels
            )
            .WithHeader(KeyRequest.ContextHeader, EventualDocs.ContextText)
            .WithCommonParameters();

    public static IEndpointConventionBuilder WithReadParameters(this IEndpointConventionBuilder builder) =>
        builder
            .WithQuery(Consistency.Parameter, "The same as GrainDb-Consistency.")
            .WithHeader(
                Consistency.Header,
                "linearizable (default): see every acknowledged write. session: "
                    + "see everything that the session token includes. bounded;max-staleness-ms=n, 0 to 86400000: "
                    + "see a state that is at most this old. If the nearest replica cannot guarantee that, "
                    + "the leader responds; with ;fallback=none the status is 503. eventual: see any committed state. "
                    + EventualDocs.ReadLevels
            )
            .WithCommonParameters();

    public static IEndpointConventionBuilder WithCommonParameters(this IEndpointConventionBuilder builder) =>
        builder
            .WithHeader(
                KeyRequest.TimeoutHeader,
                "Timeout of the operation, like 500ms or 2s: 10s by default, at most 60s."
            )
            .WithHeader(
                KeyRequest.SessionHeader,
                "The session token from the last response. "
                    + "With consistency session, a read sees everything that the session has read or written."
            );

    private static IEndpointConventionBuilder WithWriteHeaders(this IEndpointConventionBuilder builder) =>
        builder
            .WithResponseHeader(KeyHeaders.CommitTimestamp, "The version, 16 hex digits.")
            .WithResponseHeader(
                KeyHeaders.ServedBy,
                "region=eu, range=17, node=node2, role=leader; on eventual keyspaces role=coordinator."
            )
            .WithResponseHeader(KeyRequest.ContextHeader, EventualDocs.ContextAnswer)
            .WithResponseHeader(
                KeyHeaders.Replicas,
                "The replies of the replicas, if known: node1=ok, node2=ok, node3=timeout. "
                    + "Always present with consistency all, and with regions=2 or more."
            )
            .WithResponseHeader(KeyHeaders.Session, "The session's new token, which includes this write.");

    private static IEndpointConventionBuilder WithReadHeaders(this IEndpointConventionBuilder builder) =>
        builder
            .WithResponseHeader(
                KeyHeaders.ReadTimestamp,
                "The snapshot that was read. A read with it as asOf gives the same result."
            )
            .WithResponseHeader(
                KeyHeaders.StalenessMs,
                "Highest possible age of the response; 0 from the leader, absent if a follower does not know it."
            )
            .WithResponseHeader(
                KeyHeaders.ServedBy,
                "region=eu, range=17, node=node2, role=leader or follower; on eventual keyspaces role=coordinator."
            )
            .WithResponseHeader(KeyRequest.ContextHeader, EventualDocs.ContextAnswer)
            .WithResponseHeader(KeyHeaders.Replicas, "On eventual keyspaces: the replies of the replicas.")
            .WithResponseHeader(KeyHeaders.Session, "The session's new token, which includes this snapshot.");
}
