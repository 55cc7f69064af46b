using System.Diagnostics;
using GrainDb.Api.Requests;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Keys;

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
            // A caller who forgets the keyspace has a key in its place.
            if (KeyspaceOf(context) is { } keyspace && KeyspaceName.IsValid(keyspace))
                span.SetTag("db.collection.name", keyspace);
        }
    }

    private static string? KeyspaceOf(HttpContext context)
    {
        if (KeyTarget.TryParse(context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget, out var target))
            return target.Keyspace.ToString();
        var isOfKeyspace = context.Request.Path.StartsWithSegments("/v1/keyspaces", StringComparison.Ordinal);
        return context.Request.RouteValues[isOfKeyspace ? "name" : "keyspace"] as string;
    }
}
