using GrainDb.Providers;
using GrainDb.Providers.Registration;
using Orleans.Providers;

namespace Orleans.Hosting;

/// <summary>
/// Puts Orleans' providers on GrainDb. A connection string is that of <c>GrainDb.Client</c>, such as
/// <c>http://db1:8080,http://db2:8080</c>.
/// </summary>
public static class GrainDbProviders
{
    /// <summary>Puts clustering, reminders and the default grain storage on a GrainDb cluster.</summary>
    public static ISiloBuilder UseGrainDbProviders(this ISiloBuilder silo, string connectionString) =>
        silo.UseGrainDbClustering(connectionString)
            .UseGrainDbReminderService(connectionString)
            .AddGrainDbGrainStorageAsDefault(connectionString);

    /// <summary>
    /// Puts reminders and the default grain storage on the silo's own node, which <c>AddGrainDb</c> adds. The silo
    /// keeps its clustering.
    /// </summary>
    public static ISiloBuilder UseGrainDbProviders(this ISiloBuilder silo) =>
        silo.UseGrainDbReminderService(_ => { }).AddGrainDbGrainStorageAsDefault(_ => { });

    /// <summary>Adds a grain storage, with its <see cref="IGrainStateHistory"/>.</summary>
    public static ISiloBuilder AddGrainDbGrainStorage(this ISiloBuilder silo, string name, string connectionString) =>
        silo.AddGrainDbGrainStorage(name, ProviderServices.On(connectionString));

    /// <inheritdoc cref="AddGrainDbGrainStorage(ISiloBuilder, string, string)"/>
    public static ISiloBuilder AddGrainDbGrainStorage(
        this ISiloBuilder silo,
        string name,
        Action<GrainDbStorageOptions> configure
    ) => silo.ConfigureServices(services => ProviderServices.AddStorage(services, name).Configure(configure));

    /// <summary>Adds the storage of states that name none.</summary>
    public static ISiloBuilder AddGrainDbGrainStorageAsDefault(this ISiloBuilder silo, string connectionString) =>
        silo.AddGrainDbGrainStorageAsDefault(ProviderServices.On(connectionString));

    /// <inheritdoc cref="AddGrainDbGrainStorageAsDefault(ISiloBuilder, string)"/>
    public static ISiloBuilder AddGrainDbGrainStorageAsDefault(
        this ISiloBuilder silo,
        Action<GrainDbStorageOptions> configure
    ) => silo.AddGrainDbGrainStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    /// <summary>Turns reminders on, and stores them in GrainDb.</summary>
    public static ISiloBuilder UseGrainDbReminderService(this ISiloBuilder silo, string connectionString) =>
        silo.UseGrainDbReminderService(ProviderServices.On(connectionString));

    /// <inheritdoc cref="UseGrainDbReminderService(ISiloBuilder, string)"/>
    public static ISiloBuilder UseGrainDbReminderService(
        this ISiloBuilder silo,
        Action<GrainDbReminderOptions> configure
    ) => silo.ConfigureServices(services => ProviderServices.AddReminders(services).Configure(configure));

    /// <summary>Keeps the membership table in a GrainDb cluster outside these silos.</summary>
    public static ISiloBuilder UseGrainDbClustering(this ISiloBuilder silo, string connectionString) =>
        silo.UseGrainDbClustering(ProviderServices.On(connectionString));

    /// <inheritdoc cref="UseGrainDbClustering(ISiloBuilder, string)"/>
    public static ISiloBuilder UseGrainDbClustering(
        this ISiloBuilder silo,
        Action<GrainDbClusteringOptions> configure
    ) => silo.ConfigureServices(services => ProviderServices.AddMembership(services).Configure(configure));

    /// <summary>Finds the silos in their membership table.</summary>
    public static IClientBuilder UseGrainDbClustering(this IClientBuilder client, string connectionString) =>
        client.UseGrainDbClustering(ProviderServices.On(connectionString));

    /// <inheritdoc cref="UseGrainDbClustering(IClientBuilder, string)"/>
    public static IClientBuilder UseGrainDbClustering(
        this IClientBuilder client,
        Action<GrainDbClusteringOptions> configure
    ) => client.ConfigureServices(services => ProviderServices.AddGateways(services).Configure(configure));
}
