using Orleans.Dashboard;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Builds the routes of Orleans' dashboard at their first request. That compresses its files and compiles code for each
/// route, which would delay every start, although most nodes are never asked for the dashboard.
/// </summary>
internal static class DashboardRoutes
{
    private const string Prefix = "/dashboard";

    /// <returns>The one route that stands for all of them. Its permission guards them all.</returns>
    public static IEndpointConventionBuilder MapDashboard(this WebApplication application)
    {
        var gate = new Lock();
        RequestDelegate? routes = null;
        return application.MapGet(Prefix + "/{**rest}", context =>
        {
            context.SetEndpoint(null); // routing skips a request that already has an endpoint
            return Routes()(context);
        });

        // Unlike Lazy, this tries again after a failure, such as a lack of memory.
        RequestDelegate Routes()
        {
            lock (gate)
                return routes ??= ((IApplicationBuilder)application)
                    .New()
                    .UseRouting()
                    .UseEndpoints(all => all.MapOrleansDashboard(Prefix))
                    .Build();
        }
    }
}
