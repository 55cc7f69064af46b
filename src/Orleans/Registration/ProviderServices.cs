using GrainDb.Providers.Clustering;
using GrainDb.Providers.Reminders;
using GrainDb.Providers.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Providers;
using Orleans.Storage;

namespace GrainDb.Providers.Registration;

/// <summary>Registers the providers. A second registration of one adds to its settings.</summary>
internal static class ProviderServices
{
    private const string Reminders = "reminders";

    public static Action<GrainDbProviderOptions> On(string connectionString)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(connectionString);
        return options => options.ConnectionString = connectionString;
    }

    /// <param name="services">Those of the silo.</param>
    /// <param name="name">The storage's name.</param>
    /// <param name="isFallback">Whether the user has not asked for it, so that another may take its name.</param>
    public static OptionsBuilder<GrainDbStorageOptions> AddStorage(
        IServiceCollection services,
        string name,
        bool isFallback = false
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var provider = $"grain storage '{name}'";
        services.TryAddSingleton<Databases>();
        services.AddMetrics().TryAddSingleton<LateCopies>();
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<IPostConfigureOptions<GrainDbStorageOptions>, DefaultSerializer>()
        );
        services.TryAddEnumerable(ServiceDescriptor.Transient<IConfigurationValidator, SharedRowCheck>());
        if (!isFallback)
            ProviderCheck.Add<IGrainStorage, GrainDbGrainStorage>(services, provider, name, host =>
                string.IsNullOrEmpty(OptionsOf(host).MigrateFrom)
            );
        Add(host => new StateFormat(
            host.GetRequiredService<Databases>().Open(provider, OptionsOf(host)),
            OptionsOf(host).GrainStorageSerializer
        ));
        Add(host => new StateMigration(
            Get<StateFormat>(host),
            Get<UniqueStates>(host),
            OldStorage(host),
            OptionsOf(host).CheckCopies,
            host
        ));
        Add(host => new UniqueStates(
            Get<StateFormat>(host),
            OptionsOf(host).Unique,
            OptionsOf(host).MigrateFrom is { Length: > 0 },
            host,
            name
        ));
        Add(host => new GrainDbGrainStorage(
            Get<StateFormat>(host),
            Get<StateMigration>(host),
            Get<UniqueStates>(host),
            host
        ));
        Add<IGrainStorage>(Get<GrainDbGrainStorage>);
        Add<IGrainStateMigration>(Get<StateMigration>);
        Add<IGrainStateHistory>(host => new StateHistory(Get<StateFormat>(host)));
        Add<IGrainStateQueries>(host => new StateQueries(Get<StateFormat>(host), host, name));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(Get<GrainDbGrainStorage>);
        if (name == ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME)
            services
                .AddSingleton(Get<IGrainStorage>)
                .AddSingleton(Get<IGrainStateHistory>)
                .AddSingleton(Get<IGrainStateQueries>)
                .AddSingleton(Get<IGrainStateMigration>);
        return services.AddOptions<GrainDbStorageOptions>(name);

        void Add<T>(Func<IServiceProvider, T> create)
            where T : class => services.AddKeyedSingleton(name, (host, _) => create(host));

        T Get<T>(IServiceProvider host)
            where T : class => host.GetRequiredKeyedService<T>(name);

        GrainDbStorageOptions OptionsOf(IServiceProvider host) => host.GetOptionsByName<GrainDbStorageOptions>(name);

        IGrainStorage? OldStorage(IServiceProvider host) =>
            OptionsOf(host).MigrateFrom is not { Length: > 0 } old
                ? null
                : (old == name ? null : host.GetKeyedService<IGrainStorage>(old))
                    ?? throw Databases.Wrong(provider, $"MigrateFrom is '{old}'; it must name another grain storage.");
    }

    public static OptionsBuilder<GrainDbReminderOptions> AddReminders(IServiceCollection services)
    {
        var earlier = services.LastOrDefault(service =>
            service.ServiceType == typeof(IReminderTable) && !service.IsKeyedService
        );
        services.AddReminders();
        VersionCheck.Add<IReminderTable>(services);
        services.TryAddSingleton<Databases>();
        services.TryAddSingleton(host =>
        {
            var options = host.GetRequiredService<IOptions<GrainDbReminderOptions>>().Value;
            if (options.Migrate && earlier is null)
                throw Databases.Wrong(Reminders, "Migrate needs another reminder service, registered before this one.");
            return new GrainDbReminderTable(
                host.GetRequiredService<Databases>().Open(Reminders, options),
                options.Migrate ? () => Create(earlier!, host) : null,
                host.GetRequiredService<ILogger<GrainDbReminderTable>>(),
                host.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping
            );
        });
        services.AddSingleton<IReminderTable>(host => host.GetRequiredService<GrainDbReminderTable>());
        ProviderCheck.Add<IReminderTable, GrainDbReminderTable>(services, Reminders, name: null, host =>
            !host.GetRequiredService<IOptions<GrainDbReminderOptions>>().Value.Migrate
        );
        return services.AddOptions<GrainDbReminderOptions>();
    }

    public static OptionsBuilder<GrainDbClusteringOptions> AddMembership(IServiceCollection services)
    {
        ProviderCheck.Add<IMembershipTable, GrainDbMembershipTable>(services, "clustering", name: null, _ => true);
        services.AddSingleton<IMembershipTable>(host => host.GetRequiredService<GrainDbMembershipTable>());
        return AddTable(services);
    }

    public static OptionsBuilder<GrainDbClusteringOptions> AddGateways(IServiceCollection services) =>
        AddTable(services.AddSingleton<IGatewayListProvider, GrainDbGatewayList>());

    private static OptionsBuilder<GrainDbClusteringOptions> AddTable(IServiceCollection services)
    {
        services.TryAddSingleton<Databases>();
        services.TryAddSingleton(host => new GrainDbMembershipTable(
            host.GetRequiredService<Databases>()
                .Open("clustering", host.GetRequiredService<IOptions<GrainDbClusteringOptions>>().Value),
            host.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId
        ));
        return services.AddOptions<GrainDbClusteringOptions>();
    }

    private static IReminderTable Create(ServiceDescriptor table, IServiceProvider host) =>
        (IReminderTable)(
            table.ImplementationInstance
            ?? table.ImplementationFactory?.Invoke(host)
            ?? ActivatorUtilities.CreateInstance(host, table.ImplementationType!)
        );

    /// <summary>
    /// A serializer with the storage's name as its key is the user's choice, as one in the options is.
    /// </summary>
    private sealed class DefaultSerializer(IServiceProvider host) : IPostConfigureOptions<GrainDbStorageOptions>
    {
        private IGrainStorageSerializer OfSilo =>
            field ??= StateSerializer.InPlaceOf(host.GetRequiredService<IGrainStorageSerializer>());

        public void PostConfigure(string? name, GrainDbStorageOptions options) =>
            options.GrainStorageSerializer ??= host.GetKeyedService<IGrainStorageSerializer>(name ?? "") ?? OfSilo;
    }
}
