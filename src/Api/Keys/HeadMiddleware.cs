using GrainDb.Api.Requests;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Keys;

/// <summary>
/// Makes every GET route support HEAD, also routes of the host: changes the method to GET before routing, and the
/// server sends no body. Single keys have their own HEAD route, so that metrics count it separately.
/// </summary>
internal sealed class HeadMiddleware(RequestDelegate next)
{
    private static readonly Mark Marked = new();

    public Task InvokeAsync(HttpContext context) =>
        HttpMethods.IsHead(context.Request.Method) && !NamesOneKey(context) ? AsGetAsync(context) : next(context);

    /// <summary>
    /// Whether the request is a HEAD, so that the server drops the body. For answers that would not end by themselves.
    /// </summary>
    public static bool IsHead(HttpContext context) => context.Features.Get<Mark>() is not null;

    private static bool NamesOneKey(HttpContext context) =>
        KeyTarget.TryParse(context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget, out var target)
        && target.Root == KeyRoot.Keys
        && KeyRouteDocs.NamesKey(context);

    private async Task AsGetAsync(HttpContext context)
    {
        context.Features.Set(Marked);
        context.Request.Method = HttpMethods.Get;
        try
        {
            await next(context);
        }
        finally
        {
            context.Request.Method = HttpMethods.Head; // for metrics and logs
        }
    }

    private sealed class Mark;
}
