using System.Security.Cryptography;
using System.Text;
using GrainDb.Api;
using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using Microsoft.Net.Http.Headers;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Serves the files of <c>src/Api/Console</c> at <c>/console</c>. They hold no data, so they need no API key: the
/// console asks for one.
/// </summary>
internal static class ConsoleFiles
{
    private const string Root = "/console";
    private const string Index = Root + "/index.html";

    /// <summary>
    /// The page holds an API key and shows users' data. So it loads only from this server, and the browser refuses to
    /// parse strings as markup.
    /// </summary>
    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

    public static void MapConsole(this IEndpointRouteBuilder routes, bool requiresKeys)
    {
        foreach (
            var resource in typeof(GrainDbApi)
                .Assembly.GetManifestResourceNames()
                .Where(name => name.StartsWith(Root, StringComparison.Ordinal))
        )
        {
            var file = new Lazy<IResult>(() => Load(resource, requiresKeys));
            var path = resource == Index ? Root : resource.Replace('\\', '/'); // a build on Windows has backslashes
            routes.MapGet(path, context => WriteAsync(context, file.Value)).Needs(Permission.Open);
        }
    }

    private static IResult Load(string resource, bool requiresKeys)
    {
        using var reader = new StreamReader(typeof(GrainDbApi).Assembly.GetManifestResourceStream(resource)!);
        var text = reader.ReadToEnd();
        if (resource == Index && requiresKeys)
            text = text.Replace("<body>", "<body data-requires-key>", StringComparison.Ordinal);
        var bytes = Encoding.UTF8.GetBytes(text);
        var tag = new EntityTagHeaderValue($"\"{Convert.ToHexStringLower(SHA256.HashData(bytes))}\"");
        return Results.Bytes(bytes, $"{MediaTypeOf(resource)}; charset=utf-8", entityTag: tag);
    }

    private static string MediaTypeOf(string resource) =>
        Path.GetExtension(resource) switch
        {
            ".html" => "text/html",
            ".js" => "text/javascript",
            ".css" => "text/css",
            ".svg" => "image/svg+xml",
            _ => throw new InvalidOperationException($"{resource} has no known media type."),
        };

    private static Task WriteAsync(HttpContext context, IResult file)
    {
        var headers = context.Response.Headers;
        headers.CacheControl = Caching.Revalidated;
        headers.ContentSecurityPolicy = Policy;
        headers.XContentTypeOptions = "nosniff";
        return file.ExecuteAsync(context);
    }
}
