using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Requests;

/// <summary>
/// Values of <c>Cache-Control</c> (RFC 9111). A cache can keep an answer without this header as long as it likes
/// (section 4.2.2), so every answer to a GET has one. By default it forbids storing.
/// </summary>
internal static class Caching
{
    /// <summary>For answers that change.</summary>
    public const string NotStored = "no-store";

    /// <summary>
    /// For answers that change and have an ETag. A cache can store them, but must revalidate them before each use.
    /// </summary>
    public const string Revalidated = "no-cache";

    /// <summary>For documents that only change with a new version of the program.</summary>
    public const string AnHour = "max-age=3600";

    /// <summary>Sets the default for answers to GET and HEAD. Handlers can replace it.</summary>
    public static TBuilder WithCacheControl<TBuilder>(this TBuilder endpoints, string value)
        where TBuilder : IEndpointConventionBuilder
    {
        endpoints.Add(endpoint =>
        {
            if (endpoint.RequestDelegate is not { } handler)
                return;
            endpoint.RequestDelegate = context =>
            {
                if (HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method))
                    context.Response.Headers.CacheControl = value;
                return handler(context);
            };
        });
        return endpoints;
    }
}
