using GrainDb.Client;
using GrainDb.Client.Caching;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Makes GrainDb available to a program's services.</summary>
public static class GrainDbClientServices
{
    /// <summary>Adds one <see cref="GrainDbClient"/> for the whole program.</summary>
    /// <param name="services">The program's services.</param>
    /// <param name="connectionName">
    /// Name of the <see cref="GrainDbClientOptions.Parse">connection string</see>: <c>ConnectionStrings:graindb</c> in
    /// the settings for <c>graindb</c>.
    /// </param>
    /// <param name="configure">Changes the options that the connection string gave.</param>
    public static IServiceCollection AddGrainDbClient(
        this IServiceCollection services,
        string connectionName,
        Action<GrainDbClientOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        return services.AddSingleton(provider =>
        {
            var options = GrainDbClientOptions.Parse(
                provider.GetRequiredService<IConfiguration>().GetConnectionString(connectionName)
                    ?? throw new InvalidOperationException(
                        $"There is no connection string '{connectionName}'; "
                            + $"set ConnectionStrings:{connectionName} to the endpoints, like http://localhost:8080."
                    )
            );
            configure?.Invoke(options);
            return new GrainDbClient(options);
        });
    }

    /// <summary>
    /// Adds an <see cref="IDistributedCache"/> that uses the program's <see cref="GrainDbClient"/>. A sliding
    /// expiration can last a tenth longer than asked, so that most reads need no write.
    /// </summary>
    /// <param name="services">The program's services.</param>
    /// <param name="keyspace">
    /// A keyspace of the kind <see cref="KeyspaceKind.Siblings"/>. Every database has <c>cache</c>.
    /// </param>
    /// <param name="prefix">Stands before every key, so that several programs can share the keyspace.</param>
    public static IServiceCollection AddGrainDbCache(
        this IServiceCollection services,
        string keyspace = "cache",
        string prefix = ""
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(keyspace);
        ArgumentNullException.ThrowIfNull(prefix);
        return services.AddSingleton<IDistributedCache>(provider => new DistributedCache(
            provider.GetRequiredService<GrainDbClient>().EventualKeyspace(keyspace),
            prefix,
            provider.GetService<TimeProvider>() ?? TimeProvider.System
        ));
    }
}
