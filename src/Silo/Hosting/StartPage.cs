using System.Text;
using System.Text.Encodings.Web;
using GrainDb.Api.Access;
using GrainDb.Silo.CommandLine;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.Hosting;

/// <summary>The page at <c>/</c>, with first commands and links.</summary>
internal static class StartPage
{
    public static void MapStartPage(this IEndpointRouteBuilder routes, ServerOptions options) =>
        routes
            .MapGet("/", context => WriteAsync(context, AddressOf(context.Request, options)))
            .Needs(Permission.Manual);

    /// <summary>
    /// Returns the address in the request, because that works for this client. People copy it in commands, so it must
    /// be a plain host name.
    /// </summary>
    private static string AddressOf(HttpRequest request, ServerOptions options) =>
        Uri.CheckHostName(request.Host.Host) == UriHostNameType.Unknown
            ? options.Http.Url
            : $"{SchemeOf(request)}://{request.Host.Value}{PrefixOf(request)}";

    private static string SchemeOf(HttpRequest request) =>
        request.Headers["X-Forwarded-Proto"] == "https" ? "https" : request.Scheme;

    private static string PrefixOf(HttpRequest request) =>
        request.Headers["X-Forwarded-Prefix"].ToString() is ['/', ..] prefix
        && prefix.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '/' or '-' or '_' or '.')
            ? prefix.TrimEnd('/')
            : "";

    private static Task WriteAsync(HttpContext context, string address)
    {
        var headers = context.Response.Headers;
        headers.ContentType = "text/html; charset=utf-8";
        headers.CacheControl = "no-cache";
        headers.ContentSecurityPolicy = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'";
        headers.XContentTypeOptions = "nosniff";
        return context
            .Response.Body.WriteAsync(
                Encoding.UTF8.GetBytes(Render(address, needsKey: Caller.Of(context) is not null)),
                context.RequestAborted
            )
            .AsTask();
    }

    internal static string Render(string address, bool needsKey = false)
    {
        var curl = needsKey ? "curl --oauth2-bearer $KEY" : "curl";
        var url = HtmlEncoder.Default.Encode(address);
        return $$"""
            <!doctype html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width">
            <title>GrainDb</title>
            <style>
            :root { color-scheme: light dark }
            body { font: 1rem/1.5 system-ui, sans-serif; max-width: 52rem; margin: 3rem auto; padding: 0 1rem }
            h1 { margin-bottom: 0 }
            dt { margin-top: .5rem }
            dd { margin-left: 0 }
            pre { border: 1px solid; border-radius: .25rem; padding: .75rem; overflow-x: auto }
            </style>
            </head>
            <body>
            <h1>GrainDb</h1>
            <p>{{HtmlEncoder.Default.Encode(Usage.Version)}}, a distributed, transactional key-value database.</p>
            <p><strong><a href="console">Open the console</a></strong>
            to see the health of the cluster, its keys and its sagas.</p>
            <h2>Try it</h2>
            <p>Store a value, read it, see its versions:</p>
            <pre>{{curl}} -X PUT --json '{"text":"hello"}' {{url}}/v1/kv/default/greeting
            {{curl}} -i {{url}}/v1/kv/default/greeting
            {{curl}} {{url}}/v1/history/default/greeting</pre>
            <h2>Go on</h2>
            <dl>
            <dt><a href="docs">API reference</a></dt>
            <dd>All routes, with examples to run (<a href="openapi/v1.json">OpenAPI document</a>).</dd>
            <dt><a href="dashboard">Dashboard</a></dt><dd>Grains and calls of the Orleans cluster.</dd>
            <dt><a href="metrics">Metrics</a></dt><dd>For Prometheus.</dd>
            <dt><a href="health/ready">Readiness</a></dt><dd>Whether this server is ready, and if not, why.</dd>
            </dl>
            </body>
            </html>
            """;
    }
}
