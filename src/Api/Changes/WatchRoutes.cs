using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Changes;

internal static class WatchRoutes
{
    public static void MapWatch(this IEndpointRouteBuilder routes, WatchApi api) =>
        routes
            .MapGet("/v1/watch/{keyspace}", (RequestDelegate)api.GetAsync)
            .WithMetadata(((RequestDelegate)api.GetAsync).Method)
            .WithName("watch")
            .WithTags("Changes")
            .WithSummary("Follow changes")
            .WithDescription(
                "Returns every committed version of a keyspace once, ordered by version and then by key. "
                    + "The writes of a transaction come together. A key that expires has a delete with expired."
            )
            .WithPath("keyspace", "Name of the keyspace.")
            .WithQuery("prefix", "Only keys that begin with this.")
            .WithQuery("prefix64", "The same as base64url.")
            .WithQuery(
                WatchRequest.FromParameter,
                "The feed begins after this: a cursor of this feed, a timestamp (16 hex digits) such as a "
                    + "scan's readTimestamp, or an RFC 3339 time. By default it begins now."
            )
            .WithQuery(
                WatchRequest.WaitParameter,
                "Makes the request a long poll: "
                    + "it returns JSON once there are changes, or without any after this time, 0s to 60s."
            )
            .WithExactValues()
            .WithHeader(WatchRequest.LastEventIdHeader, "The id of the last event that you received; replaces from.")
            .WithHeader(KeyRequest.TimeoutHeader, "Timeout until the first response: 10s by default, at most 60s.")
            .WithAnswer(
                StatusCodes.Status200OK,
                "Server-sent events put and delete, whose data is an event of the long poll without event and cursor, "
                    + "and progress, whose data has resolvedTimestamp. "
                    + "The first progress comes at once, then one every 5 s. id is the cursor. "
                    + "If the server ends a stream, a comment says why. With wait: one JSON object.",
                ContentDoc.Json(typeof(WatchPage)),
                new ContentDoc(EventStream.MediaType, typeof(WatchChange), typeof(WatchProgress))
            )
            .WithErrors(
                ErrorCode.InvalidKey,
                ErrorCode.KeyTooLarge,
                ErrorCode.UnsupportedForFamily,
                ErrorCode.KeyspaceNotFound,
                ErrorCode.CursorCompacted,
                ErrorCode.Overloaded,
                ErrorCode.Unavailable,
                ErrorCode.Corruption
            );
}
