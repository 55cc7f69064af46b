using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization.TypeSystem;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>
/// Lets all silos of these tests share Orleans' tables of type names, as the hosts of <c>graindb</c> do. They are slow
/// to fill, and lengthen the full garbage collections that Orleans forces for each new silo.
/// </summary>
internal static class SharedTypeNames
{
    private static readonly CachedTypeResolver Resolver = new();
    private static TypeConverter? _converter;

    public static void AddTo(IServiceCollection services) =>
        services
            .AddSingleton<TypeResolver>(Resolver)
            .AddSingleton(provider => _converter ??= ActivatorUtilities.CreateInstance<TypeConverter>(provider));
}
