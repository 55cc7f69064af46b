using GrainDb.Client;
using GrainDb.Providers.Registration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Providers;
using Orleans.Storage;

[assembly: RegisterProvider(ConfiguredProviders.Type, "GrainStorage", "Silo", typeof(ConfiguredProviders.Storage))]
[assembly: RegisterProvider(ConfiguredProviders.Type, "Reminders", "Silo", typeof(ConfiguredProviders.Reminders))]
[assembly: RegisterProvider(ConfiguredProviders.Type, "Clustering", "Silo", typeof(ConfiguredProviders.Membership))]
[assembly: RegisterProvider(ConfiguredProviders.Type, "Clustering", "Client", typeof(ConfiguredProviders.Gateways))]

namespace GrainDb.Providers.Registration;

/// <summary>The providers that Orleans finds for <c>ProviderType: GrainDb</c> in its configuration.</summary>
internal static class ConfiguredProviders
{
    public const string Type = "GrainDb";

    public static void ReadFrom<T>(this OptionsBuilder<T> builder, IConfigurationSection section)
        where T : GrainDbProviderOptions =>
        builder.Configure<IServiceProvider>(
            (options, host) =>
            {
                section.Bind(options);
                if (options is GrainDbStorageOptions storage && section["SerializerKey"] is { Length: > 0 } serializer)
                    storage.GrainStorageSerializer = host.GetRequiredKeyedService<IGrainStorageSerializer>(serializer);
                if (!string.IsNullOrEmpty(section["ConnectionString"]))
                    return;

                var key = section["ServiceKey"];
                options.Client = key is null ? null : host.GetKeyedService<GrainDbClient>(key);
                if (options.Client is null && (section["ConnectionName"] ?? key) is { } name)
                    options.ConnectionString = host.GetRequiredService<IConfiguration>().GetConnectionString(name)
                        ?? throw Databases.Wrong(section.Path, $"ConnectionStrings:{name} is missing.");
            }
        );

    internal sealed class Storage : IProviderBuilder<ISiloBuilder>
    {
        public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
            ProviderServices.AddStorage(builder.Services, name!).ReadFrom(configurationSection);
    }

    internal sealed class Reminders : IProviderBuilder<ISiloBuilder>
    {
        public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
            ProviderServices.AddReminders(builder.Services).ReadFrom(configurationSection);
    }

    internal sealed class Membership : IProviderBuilder<ISiloBuilder>
    {
        public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
            ProviderServices.AddMembership(builder.Services).ReadFrom(configurationSection);
    }

    internal sealed class Gateways : IProviderBuilder<IClientBuilder>
    {
        public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
            ProviderServices.AddGateways(builder.Services).ReadFrom(configurationSection);
    }
}
