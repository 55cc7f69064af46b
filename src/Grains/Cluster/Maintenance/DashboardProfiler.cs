using GrainDb.Engine.Control;
using GrainDb.Grains.Eventual;
using GrainDb.Grains.Ranges;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Makes the Orleans dashboard count a request for the grain of its range, also if it needed no grain call. The
/// dashboard's profiler is internal (docs/dependencies.md).
/// </summary>
internal static partial class DashboardProfiler
{
    private delegate void Track(double milliseconds, Type grain, string method, bool hasThrown);

    public static RequestProfiler Bind(IServiceProvider services)
    {
        // A user's silo need not have the dashboard's package, or use it.
        if (Type.GetType("Orleans.Dashboard.DashboardOptions, Orleans.Dashboard")?.Assembly is not { } dashboard)
            return RequestProfiler.None;
        try
        {
            var contract = dashboard.GetType("Orleans.Dashboard.Metrics.IGrainProfiler", throwOnError: true)!;
            if (services.GetService(contract) is not { } profiler)
                return RequestProfiler.None;
            var track = (Track)Delegate.CreateDelegate(typeof(Track), profiler, "Track");
            return new(
                (Func<bool>)Delegate.CreateDelegate(typeof(Func<bool>), profiler, "get_IsEnabled"),
                (role, method, duration, hasThrown) =>
                    track(duration.TotalMilliseconds, GrainOf(role), method, hasThrown),
                services.GetRequiredService<TimeProvider>()
            );
        }
        catch (Exception exception) when (exception is TypeLoadException or ArgumentException)
        {
            NotBound(services.GetRequiredService<ILogger<RequestProfiler>>(), exception.Message);
            return RequestProfiler.None;
        }
    }

    private static Type GrainOf(RangeRole role) =>
        role switch
        {
            RangeRole.Leader => typeof(RangeLeaderGrain),
            RangeRole.Replica => typeof(ReplicaGrain),
            _ => typeof(EventualReplicaGrain),
        };

    [LoggerMessage(
        1361,
        LogLevel.Warning,
        "this version of the Orleans dashboard shows only a part of the requests: {Reason} (take the load from "
            + "the metrics, and report it)"
    )]
    private static partial void NotBound(ILogger logger, string reason);
}
