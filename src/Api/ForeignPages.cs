using GrainDb.Api.Requests;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api;

/// <summary>
/// Refuses the writes of web pages from another origin, on a server without API keys. A browser hides the response
/// from such a page, but it sends a form or a simple <c>fetch</c> without asking the server first.
/// </summary>
internal sealed class ForeignPages(RequestDelegate next)
{
    public Task InvokeAsync(HttpContext context)
    {
        var request = context.Request;
        return HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method) || !IsForeign(request.Headers)
            ? next(context)
            : throw BadInput.Of(
                Interfaces.Errors.ErrorCode.Forbidden,
                "A web page of another origin cannot write to a server without API keys. If the page has this "
                    + "server's origin behind a proxy, let the proxy pass the header Host on."
            );
    }

    /// <summary>
    /// Browsers send <c>Sec-Fetch-Site</c> only over HTTPS and to loopback, and <c>Origin</c> with every such method.
    /// Programs send neither. The scheme is not compared, because a proxy may have ended TLS.
    /// </summary>
    private static bool IsForeign(IHeaderDictionary headers) =>
        headers["Sec-Fetch-Site"] is { Count: > 0 } site
            ? site != "same-origin" && site != "none"
            : headers.Origin is { Count: > 0 } origin
                && !origin.ToString().EndsWith($"://{headers.Host}", StringComparison.OrdinalIgnoreCase);
}
