using GrainDb.Providers.Batches;
using GrainDb.Providers.Calls;
using GrainDb.Providers.Queues;
using GrainDb.Providers.Registration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Streams;

[assembly: RegisterProvider(ConfiguredProviders.Type, "Streaming", "Silo", typeof(StreamServices))]
[assembly: RegisterProvider(ConfiguredProviders.Type, "Streaming", "Client", typeof(StreamServices))]

namespace GrainDb.Providers.Queues;

/// <summary>Registers a stream provider, in code or by configuration.</summary>
internal sealed class StreamServices : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public static OptionsBuilder<GrainDbStreamOptions> Add(ISiloBuilder silo, string name)
    {
        const string Subscriptions = ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME;
        var options = AddOptions(silo.Services, name);
        if (!IsAdded(silo.Services, name))
            AddAgents(silo, name);
        if (
            !silo.Configuration.GetSection($"Orleans:GrainStorage:{Subscriptions}").Exists()
            && !silo.Services.Any(service =>
                service.ServiceType == typeof(IGrainStorage) && service.ServiceKey is Subscriptions
            )
        )
        {
            ProviderServices
                .AddStorage(silo.Services, Subscriptions, isFallback: true)
                .Configure<IOptionsMonitor<GrainDbStreamOptions>>(
                    (storage, streams) =>
                        (storage.ConnectionString, storage.Client) = (
                            streams.Get(name).ConnectionString,
                            streams.Get(name).Client
                        )
                );
        }

        return options;
    }

    public static OptionsBuilder<GrainDbStreamOptions> Add(IClientBuilder client, string name)
    {
        var options = AddOptions(client.Services, name);
        if (!IsAdded(client.Services, name))
            client.AddPersistentStreams(name, CreateOnClient, _ => { });
        return options;
    }

    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        Add(builder, name!).ReadFrom(configurationSection);

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        Add(builder, name!).ReadFrom(configurationSection);

    private static void AddAgents(ISiloBuilder silo, string name)
    {
        silo.Services.AddMetrics().TryAddSingleton<QueueMetrics>();
        silo.Services.TryAddSingleton<OrleansStreams>();
        silo.Services.AddSingleton<IIncomingGrainCallFilter>(host => new RendezvousCalls(name, host));

        silo.AddPersistentStreams(name, Create, _ => { });

        // Orleans' default would skip an event after a minute. Ours comes first, so that any value of the user wins.
        silo.Services.Insert(
            0,
            ServiceDescriptor.Singleton<IConfigureOptions<StreamPullingAgentOptions>>(
                new ConfigureNamedOptions<StreamPullingAgentOptions>(name, agent =>
                    agent.MaxEventDeliveryTime = Timeout.InfiniteTimeSpan
                )
            )
        );
    }

    /// <summary>
    /// Orleans starts a provider once for each registration, so ours cannot replace another of its name. If that is
    /// not an earlier call of ours, the start fails.
    /// </summary>
    private static bool IsAdded(IServiceCollection services, string name) =>
        services.Any(service =>
            service.ServiceType == typeof(IQueueAdapterFactory) && service.ServiceKey as string == name
        );

    private static OptionsBuilder<GrainDbStreamOptions> AddOptions(IServiceCollection services, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        VersionCheck.Add<IQueueAdapter>(services);
        ProviderCheck.Add<IQueueAdapterFactory, QueueAdapter>(services, $"streams '{name}'", name);
        ProviderCheck.Add<IStreamProvider, PersistentStreamProvider>(services, $"streams '{name}'", name);
        services.TryAddSingleton<Databases>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IIncomingGrainCallFilter, SubscriberCalls>());
        services.TryAddKeyedSingleton<ISkippedEvents>(name, (host, _) =>
            new SkippedEvents(((QueueAdapter)host.GetRequiredKeyedService<IQueueAdapterFactory>(name)).Rows)
        );
        return services.AddOptions<GrainDbStreamOptions>(name);
    }

    private static QueueAdapter Create(IServiceProvider host, string name)
    {
        var table = host.GetRequiredService<Databases>()
            .Open($"streams '{name}'", host.GetOptionsByName<GrainDbStreamOptions>(name));
        return new(name, new StreamRows(name, table, host.GetRequiredService<Serializer>()), host);
    }

    /// <summary>A client subscribes through the silos, so it needs the database only to publish.</summary>
    private static QueueAdapter CreateOnClient(IServiceProvider host, string name) =>
        host.GetOptionsByName<GrainDbStreamOptions>(name) is { ConnectionString: null, Client: null }
            ? new(name, rows: null, host)
            : Create(host, name);
}
