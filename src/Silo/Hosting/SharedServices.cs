using System.Collections.Concurrent;
using Orleans.Serialization.TypeSystem;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Lets all hosts of the process share those services of Orleans that are slow to create and the same in every host. A
/// comeback then does not create them again. None of them may refer to a service of its host, or that host would never
/// be freed.
/// </summary>
internal static class SharedServices
{
    /// <summary>It compresses the dashboard's files, and is internal to the dashboard.</summary>
    private const string DashboardFiles = "Orleans.Dashboard.EmbeddedAssetProvider";

    private static readonly ConcurrentDictionary<Type, object> Instances = new();

    /// <summary>Call this after Orleans and its dashboard were added.</summary>
    public static void ShareServices(this IServiceCollection services)
    {
        services.Share(services.Select(service => service.ServiceType).First(type => type.FullName == DashboardFiles));

        // These know the names of all types that can be serialized. The converter keeps the first host's type filters,
        // so those must have no state.
        services.Share(typeof(TypeResolver));
        services.Share(typeof(TypeConverter));
    }

    private static void Share(this IServiceCollection services, Type type)
    {
        var implementation = services.Last(service => service.ServiceType == type).ImplementationType
            ?? throw new InvalidOperationException($"Orleans creates {type} in another way now");
        services.AddSingleton(type, provider =>
            Instances.GetOrAdd(
                implementation,
                static (type, host) => ActivatorUtilities.CreateInstance(host, type),
                provider
            )
        );
    }
}
