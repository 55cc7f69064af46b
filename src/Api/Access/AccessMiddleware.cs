using System.Buffers.Text;
using System.Text;
using GrainDb.Api.Errors;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Primitives;

namespace GrainDb.Api.Access;

/// <summary>
/// Admits a request only with an API key that has the <see cref="Permission"/> of its route. It runs after routing and
/// before anything reads the request. A node that requires no keys does not have it.
/// </summary>
internal sealed class AccessMiddleware(RequestDelegate next, Callers callers, ApiOptions options)
{
    private const string Bearer = "Bearer ";
    private const string Basic = "Basic ";
    private const string Realm = "realm=\"GrainDb\"";

    private static readonly Failure Unauthenticated = Failure.NotApplied(
        ErrorCode.Unauthenticated,
        "The API key is missing, wrong, expired or revoked. Send it as Authorization: Bearer KEY. "
            + "Where a browser asks, it is the password."
    );

    public async Task InvokeAsync(HttpContext context)
    {
        // Without a route the answer is 404 or 405, which every key may get.
        var permission = context.GetEndpoint() is RouteEndpoint route
            ? route.Metadata.GetMetadata<Permission>()
            : Permission.AnyKey;
        if (permission is { IsOpen: true })
        {
            await next(context);
            return;
        }

        if (
            permission is { IsProbe: true }
            && options.HasOpenProbes
            && context.Request.Headers.Authorization.Count == 0
        )
        {
            await ProbeAsync(context);
            return;
        }

        var isPage = permission is { IsPage: true } && RoutePermissions.IsRead(context.Request.Method);
        var admitsStale = permission is { AdmitsStaleKeys: true };
        if (await AuthenticateAsync(context, isPage, admitsStale) is not { } caller)
        {
            context.Response.Headers.WWWAuthenticate = isPage
                ? new StringValues([Bearer + Realm, Basic + Realm])
                : Bearer + Realm;
            await ProblemMapper.WriteAsync(context, Unauthenticated);
            return;
        }

        if (Check(caller, permission) is { } refusal)
        {
            await ProblemMapper.WriteAsync(context, refusal);
            return;
        }

        context.Features.Set(caller);
        // Streams, long polls and slow uploads end with their key. A DELETE is none of them, and a key that revokes
        // itself gets its answer.
        await using var ending =
            admitsStale || HttpMethods.IsDelete(context.Request.Method)
                ? default
                : caller.Ended.UnsafeRegister(static state => ((HttpContext)state!).Abort(), context);
        await next(context);
    }

    private static Failure? Check(Caller caller, Permission? permission)
    {
        if (permission is null)
            return Failure.NotApplied(ErrorCode.Forbidden, "This route has no role, so no API key can use it.");
        if (permission.AllowsRepetition && caller.Key.Role >= Role.Reader)
            return caller.TakeFromRate();
        if (caller.Key.Role < permission.Role)
            return Failure.NotApplied(
                ErrorCode.Forbidden,
                $"This route needs an API key with the role {Permission.NameOf(permission.Role)}."
            );
        if (caller.Key.Scopes is not null && !permission.AdmitsScopes)
            return Failure.NotApplied(
                ErrorCode.Forbidden,
                "This route needs an API key that is not limited to keyspaces."
            );
        return permission.KeepsLeases ? caller.TakeFromLeaseRate() : caller.TakeFromRate();
    }

    private async ValueTask<Caller?> AuthenticateAsync(HttpContext context, bool isPage, bool admitsStale)
    {
        try
        {
            return await callers.FindAsync(
                ReadSecret(context.Request.Headers.Authorization, isPage),
                admitsStale,
                context.RequestAborted
            );
        }
        catch (GrainDbException)
        {
            // The cause names nodes and ranges, and this client has proved nothing yet.
            throw BadInput.Of(
                ErrorCode.Unavailable,
                "This node cannot check the API key now. Try again or use another node."
            );
        }
    }

    /// <summary>Returns the secret in the header; empty if it has none.</summary>
    private static ReadOnlyMemory<char> ReadSecret(StringValues authorization, bool isPage)
    {
        if (authorization is not [{ } header])
            return default;
        if (header.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase))
            return header.AsMemory(Bearer.Length).TrimStart(' ');
        if (
            !isPage
            || !header.StartsWith(Basic, StringComparison.OrdinalIgnoreCase)
            || !Base64.IsValid(header.AsSpan(Basic.Length))
        )
            return default;
        var userAndPassword = Encoding.Latin1.GetString(Convert.FromBase64String(header[Basic.Length..]));
        return userAndPassword.AsMemory(userAndPassword.IndexOf(':', StringComparison.Ordinal) + 1).Trim();
    }

    /// <summary>Tells a probe without a key whether the node is ready, but not why.</summary>
    private async Task ProbeAsync(HttpContext context)
    {
        try
        {
            await next(context);
        }
        catch (GrainDbException exception) when (exception.Failure.Code == ErrorCode.Unavailable)
        {
            throw BadInput.Of(
                ErrorCode.Unavailable,
                "This node is not ready. A request with an API key gets the reason."
            );
        }
    }
}
