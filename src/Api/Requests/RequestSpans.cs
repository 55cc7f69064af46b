using System.Diagnostics;
using GrainDb.Api.Keys;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Requests;

/// <summary>
/// More people read traces than the database, and a URL has keys, prefixes and the secret ids of leases. So the span of
/// a request has only the route's template and the keyspace. This happens here and not at the export, because in a
/// user's silo the user's own exporter gets these spans.
/// </summary>
internal sealed class RequestSpans(RequestDelegate next)
{
    public Task InvokeAsync(HttpContext context) =>
        context.Features.Get<IHttpActivityFeature>()?.Activity is { } span ? TraceAsync(context, span) : next(context);

    private async Task TraceAsync(HttpContext context, Activity span)
    {
        span.SetTag("url.path", null).SetTag("url.query", null);
        try
        {
            await next(context);
        }
        finally
        {
            var route = context.Request.RouteValues;
            var name = context.Request.Path.StartsWithSegments("/v1/keyspaces", StringComparison.Ordinal)
                ? route["keyspace"] ?? route["name"]
                : route["keyspace"];

            // A caller who forgets the keyspace has a key in its place.
            if (name is string keyspace && KeyspaceName.IsValid(keyspace))
                span.SetTag("db.collection.name", keyspace);
        }
    }
}
