namespace GrainDb.Silo.Hosting;

/// <summary>
/// Lets all hosts of the process share the files of Orleans' dashboard. The dashboard compresses them for each host, which would take more than half of the
/// processor time of a comeback. They never change.
/// </summary>
internal static class DashboardAssets
{
    /// <summary>The type is internal to the dashboard.</summary>
    private const string Provider = "Orleans.Dashboard.EmbeddedAssetProvider";

    private static object? _shared;

    /// <summary>Call this after the dashboard was added.</summary>
    public static void ShareDashboardAssets(this IServiceCollection services)
    {
        var type = services.Select(service => service.ServiceType).First(type => type.FullName == Provider);
        services.AddSingleton(type, provider => LazyInitializer.EnsureInitialized(ref _shared, () => ActivatorUtilities.CreateInstance(provider, type)));
    }
}
