using GrainDb.Providers;
using GrainDb.Providers.Registration;
using GrainDb.Providers.Storage;
using GrainDb.Providers.Views;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.EventSourcing;
using Orleans.Providers;
using Orleans.Storage;

namespace Orleans.Hosting;

/// <summary>Keeps the events of a <c>JournaledGrain</c> in GrainDb, each in a row of its own.</summary>
public static class GrainDbEventStorage
{
    /// <summary>
    /// Adds a log-consistency provider. Without a connection string it uses the silo's own node. A second call for
    /// the same name adds to its options.
    /// </summary>
    public static ISiloBuilder AddGrainDbEventStorage(this ISiloBuilder silo, string name) =>
        silo.AddGrainDbEventStorage(name, _ => { });

    /// <inheritdoc cref="AddGrainDbEventStorage(ISiloBuilder, string)"/>
    public static ISiloBuilder AddGrainDbEventStorage(this ISiloBuilder silo, string name, string connectionString) =>
        silo.AddGrainDbEventStorage(name, ProviderServices.On(connectionString));

    /// <inheritdoc cref="AddGrainDbEventStorage(ISiloBuilder, string)"/>
    public static ISiloBuilder AddGrainDbEventStorage(
        this ISiloBuilder silo,
        string name,
        Action<GrainDbEventStorageOptions> configure
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(name);

        // Only with a provider of its own does Orleans register the protocol's services and the look-up of the default.
        var services = silo.AddCustomStorageBasedLogConsistencyProvider("GrainDb.ProtocolServices").Services;
        VersionCheck.Add<ILogViewAdaptorFactory>(services);
        ProviderCheck.Add<ILogViewAdaptorFactory, EventStorage>(services, $"event storage '{name}'", name);
        services.TryAddSingleton<Databases>();
        services.AddMetrics().TryAddSingleton<LateCopies>();
        services.TryAddEnumerable(
            ServiceDescriptor.Transient<
                IPostConfigureOptions<GrainDbEventStorageOptions>,
                DefaultStorageProviderSerializerOptionsConfigurator<GrainDbEventStorageOptions>
            >()
        );
        services.TryAddKeyedSingleton(name, (host, _) => new EventStorage(name, host));
        services.AddKeyedSingleton<ILogViewAdaptorFactory>(name, (host, _) => StorageOf(host));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(StorageOf);
        services.Configure(name, configure);
        return silo;

        EventStorage StorageOf(IServiceProvider host) => host.GetRequiredKeyedService<EventStorage>(name);
    }

    /// <summary>
    /// Adds the provider of journaled grains that name none. Without a connection string it uses the silo's own node.
    /// </summary>
    public static ISiloBuilder AddGrainDbEventStorageAsDefault(this ISiloBuilder silo) =>
        silo.AddGrainDbEventStorageAsDefault(_ => { });

    /// <inheritdoc cref="AddGrainDbEventStorageAsDefault(ISiloBuilder)"/>
    public static ISiloBuilder AddGrainDbEventStorageAsDefault(this ISiloBuilder silo, string connectionString) =>
        silo.AddGrainDbEventStorageAsDefault(ProviderServices.On(connectionString));

    /// <inheritdoc cref="AddGrainDbEventStorageAsDefault(ISiloBuilder)"/>
    public static ISiloBuilder AddGrainDbEventStorageAsDefault(
        this ISiloBuilder silo,
        Action<GrainDbEventStorageOptions> configure
    ) => silo.AddGrainDbEventStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);
}
