using GrainDb.Api.Errors;
using GrainDb.Interfaces.Access;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Access;

/// <summary>
/// Records administrative acts: admitted requests other than reads whose route needs an operator or an admin. It
/// records no bodies, which can hold secrets.
/// </summary>
internal sealed class AuditMiddleware(RequestDelegate next, IAuditLog log)
{
    private const int MaxTargetLength = 1024;

    private static readonly object Detail = new();

    /// <summary>Adds to the entry of this request what its path does not tell.</summary>
    public static void Describe(HttpContext context, string detail) => context.Items[Detail] = detail;

    public Task InvokeAsync(HttpContext context) =>
        !RoutePermissions.IsRead(context.Request.Method)
        && context.GetEndpoint() is { } route
        && route.Metadata.GetMetadata<Permission>() is { Role: >= Role.Operator } permission
        && permission.Admits(Caller.Of(context)!.Key)
            ? RecordAsync(
                context,
                route.Metadata.GetMetadata<IEndpointNameMetadata>()?.EndpointName ?? context.Request.Method
            )
            : next(context);

    private async Task RecordAsync(HttpContext context, string action)
    {
        var target = Secrets.Redact(context.Request.Path.ToUriComponent());
        var entry = await log.BeginAsync(
            action,
            target.Length <= MaxTargetLength ? target : target[..(MaxTargetLength - 1)] + "…",
            Caller.Of(context)!.Key,
            context.Connection.RemoteIpAddress?.ToString()
        );
        try
        {
            await next(context);
        }
        catch (Exception exception)
        {
            var error = ErrorTable.Of(
                ProblemMapper.Normalize(ProblemMiddleware.Describe(exception, context.Request.Method)).Code
            );
            await log.EndAsync(entry, error.Status, (string?)context.Items[Detail]);
            throw;
        }

        await log.EndAsync(entry, context.Response.StatusCode, (string?)context.Items[Detail]);
    }
}
