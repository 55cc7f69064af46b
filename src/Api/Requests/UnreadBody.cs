using System.Text;
using GrainDb.Shared;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Requests;

/// <summary>
/// Guards the routes that delete or commit, and read no body. JSON in such a request is meant to limit its effect, as
/// a condition or a list of keys does. Ignoring it would delete more than the client wanted.
/// </summary>
internal static class UnreadBody
{
    private const int MaxBytes = 64 * 1024;

    /// <summary>Guards a route. Those of <c>DELETE</c> are guarded without this.</summary>
    public static TBuilder RefusingJson<TBuilder>(this TBuilder route)
        where TBuilder : IEndpointConventionBuilder => route.WithMetadata(new Guarded());

    public static RequestDelegate Middleware(RequestDelegate next)
    {
        var guarded = Guard(next);
        return context => IsGuarded(context) ? guarded(context) : next(context);
    }

    public static RequestDelegate Guard(RequestDelegate handler) =>
        async context =>
        {
            if (HasMembers(await BodyReader.ReadAsync(context, MaxBytes, ErrorCode.InvalidRequest)))
                throw BadInput.Request(
                    "This route reads no body, so the JSON in it would not limit what the request does. "
                        + "Nothing was changed."
                );
            await handler(context);
        };

    private static bool IsGuarded(HttpContext context) =>
        HttpMethods.IsDelete(context.Request.Method)
            ? context.GetEndpoint() is RouteEndpoint
            : HttpMethods.IsPost(context.Request.Method)
                && context.GetEndpoint()?.Metadata.GetMetadata<Guarded>() is not null;

    /// <summary>
    /// Neither the media type nor the syntax decides: <c>curl -d</c> calls JSON a form, and <c>cmd</c> removes its
    /// double quotes and leaves single ones around it.
    /// </summary>
    private static bool HasMembers(byte[] body) =>
        Encoding.UTF8.GetString(JsonEncoding.ToUtf8(body)).AsSpan().Trim().Trim('\'') is ['{' or '[', .. var rest]
        && rest.Trim() is not ("}" or "]");

    private sealed class Guarded;
}
