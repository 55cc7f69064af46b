using GrainDb.Providers.Queues;
using GrainDb.Providers.Registration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Providers;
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
        if (IsAdded(silo.Services, name))
            return options;

        // Orleans would skip an event that it could not deliver for a minute.
        silo.AddPersistentStreams(name, Create, streams =>
            streams.ConfigurePullingAgent(agent =>
                agent.Configure(each => each.MaxEventDeliveryTime = Timeout.InfiniteTimeSpan)
            )
        );
        if (
            !silo.Configuration.GetSection($"Orleans:GrainStorage:{Subscriptions}").Exists()
            && !silo.Services.Any(service =>
                service.ServiceType == typeof(IGrainStorage) && service.ServiceKey is Subscriptions
            )
        )
        {
            ProviderServices
                .AddStorage(silo.Services, Subscriptions)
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
            client.AddPersistentStreams(name, Create, _ => { });
        return options;
    }

    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        Add(builder, name!).ReadFrom(configurationSection);

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        Add(builder, name!).ReadFrom(configurationSection);

    private static bool IsAdded(IServiceCollection services, string name) =>
        services.Any(service =>
            service.ServiceType == typeof(IQueueAdapterFactory) && service.ServiceKey as string == name
        );

    private static OptionsBuilder<GrainDbStreamOptions> AddOptions(IServiceCollection services, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        services.TryAddSingleton<Databases>();
        return services.AddOptions<GrainDbStreamOptions>(name);
    }

    private static QueueAdapter Create(IServiceProvider host, string name) =>
        new(
            name,
            host.GetRequiredService<Databases>()
                .Open($"streams '{name}'", host.GetOptionsByName<GrainDbStreamOptions>(name)),
            host.GetRequiredService<Serializer>(),
            host.GetOptionsByName<SimpleQueueCacheOptions>(name),
            host.GetRequiredService<ILoggerFactory>()
        );
}
