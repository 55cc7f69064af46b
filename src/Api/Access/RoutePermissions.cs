using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Access;

/// <summary>Gives routes their <see cref="Permission"/>.</summary>
internal static class RoutePermissions
{
    public static TBuilder Needs<TBuilder>(this TBuilder routes, Permission permission)
        where TBuilder : IEndpointConventionBuilder => routes.WithMetadata(permission);

    /// <summary>
    /// Returns a group in which GET and HEAD need <paramref name="read"/> and other methods <paramref name="write"/>,
    /// unless a route says otherwise.
    /// </summary>
    public static RouteGroupBuilder Needing(this IEndpointRouteBuilder routes, Permission read, Permission write)
    {
        var group = routes.MapGroup("");
        ((IEndpointConventionBuilder)group).Add(route =>
            route.Metadata.Add(
                route.Metadata.OfType<HttpMethodMetadata>().Single().HttpMethods.All(IsRead) ? read : write
            )
        );
        return group;
    }

    public static bool IsRead(string method) => HttpMethods.IsGet(method) || HttpMethods.IsHead(method);

    /// <exception cref="InvalidOperationException">A route has no permission.</exception>
    public static void RequirePermissions(this IEndpointRouteBuilder routes)
    {
        var without = routes
            .DataSources.SelectMany(source => source.Endpoints)
            .Where(route => route.Metadata.GetMetadata<Permission>() is null)
            .ToList();
        if (without.Count > 0)
            throw new InvalidOperationException(
                $"These routes have no role; give them one with {nameof(Needs)}: {string.Join(", ", without)}"
            );
    }
}
