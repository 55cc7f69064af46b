using GrainDb.Providers;
using GrainDb.Providers.Queues;
using GrainDb.Providers.Registration;

namespace Orleans.Hosting;

/// <summary>Puts Orleans' streams on GrainDb.</summary>
public static class GrainDbStreams
{
    /// <summary>
    /// Adds a stream provider. It delivers events at least once, in the order of their commits. If the silo has no
    /// <c>PubSubStore</c> so far, it gets one on the same database.
    /// </summary>
    public static ISiloBuilder AddGrainDbStreams(this ISiloBuilder silo, string name, string connectionString) =>
        silo.AddGrainDbStreams(name, ProviderServices.On(connectionString));

    /// <inheritdoc cref="AddGrainDbStreams(ISiloBuilder, string, string)"/>
    public static ISiloBuilder AddGrainDbStreams(
        this ISiloBuilder silo,
        string name,
        Action<GrainDbStreamOptions> configure
    ) => silo.ConfigureServices(_ => StreamServices.Add(silo, name).Configure(configure));

    /// <summary>Lets a client publish to the streams of its silos, and subscribe to them.</summary>
    public static IClientBuilder AddGrainDbStreams(this IClientBuilder client, string name, string connectionString) =>
        client.AddGrainDbStreams(name, ProviderServices.On(connectionString));

    /// <inheritdoc cref="AddGrainDbStreams(IClientBuilder, string, string)"/>
    public static IClientBuilder AddGrainDbStreams(
        this IClientBuilder client,
        string name,
        Action<GrainDbStreamOptions> configure
    ) => client.ConfigureServices(_ => StreamServices.Add(client, name).Configure(configure));
}
