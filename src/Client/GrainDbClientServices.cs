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
        return services.AddSingleton(provider => Connect(provider, connectionName, configure));
    }

    /// <summary>
    /// Adds a <see cref="GrainDbClient"/> under a key, so that a program can have several. Ask for it with
    /// <c>[FromKeyedServices("orders")]</c>.
    /// </summary>
    /// <param name="services">The program's services.</param>
    /// <param name="name">The key, which is also the name of the connection string.</param>
    /// <param name="configure">Changes the options that the connection string gave.</param>
    public static IServiceCollection AddKeyedGrainDbClient(
        this IServiceCollection services,
        string name,
        Action<GrainDbClientOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return services.AddKeyedSingleton(name, (provider, _) => Connect(provider, name, configure));
    }

    /// <summary>
    /// Adds an <see cref="IDistributedCache"/> that uses the program's <see cref="GrainDbClient"/>. A sliding
    /// expiration can last a tenth longer than asked, so that most reads need no write.
    /// </summary>
    /// <remarks>
    /// <para>
    /// An entry has at most 1 MiB, including a header of 40 bytes. Expirations follow the clocks of your programs,
    /// which should agree within a minute.
    /// </para>
    /// <para>
    /// A write is two requests. A read is one, or up to three if it extends a sliding expiration or drops an older
    /// value. If only that extra work fails, <c>Get</c> returns what it has read, and <c>Refresh</c> throws. A read
    /// that extends an entry does not undo a <c>Set</c> or <c>Remove</c> that another program makes at that moment.
    /// </para>
    /// <para>
    /// A node that comes back after an outage can bring a copy of an old value. <c>Set</c> and <c>Remove</c> hide such
    /// a copy until it expires, or for 7 days if it never does. So the key stays stored that long. A read in that time
    /// drops the copy. If two programs set a key at once, and nobody reads it before the later value expires, the
    /// earlier one can appear.
    /// </para>
    /// </remarks>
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
        return services.AddGrainDbCache(options => (options.Keyspace, options.Prefix) = (keyspace, prefix));
    }

    /// <summary>Adds an <see cref="IDistributedCache"/> with its own timeout, or on a keyed client.</summary>
    /// <param name="services">The program's services.</param>
    /// <param name="configure">Changes the options. It runs at once.</param>
    /// <exception cref="ArgumentException">An option is wrong.</exception>
    public static IServiceCollection AddGrainDbCache(
        this IServiceCollection services,
        Action<GrainDbCacheOptions> configure
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        var options = new GrainDbCacheOptions();
        configure(options);
        ArgumentException.ThrowIfNullOrEmpty(options.Keyspace, nameof(configure));
        GrainDbClientOptions.CheckTimeout(options.Timeout, nameof(configure));
        return services.AddSingleton<IDistributedCache>(provider => new DistributedCache(
            provider.GetRequiredKeyedService<GrainDbClient>(options.ClientKey).EventualKeyspace(options.Keyspace),
            options.Prefix,
            options.Timeout,
            provider.GetService<TimeProvider>() ?? TimeProvider.System
        ));
    }

    private static GrainDbClient Connect(
        IServiceProvider provider,
        string name,
        Action<GrainDbClientOptions>? configure
    )
    {
        var options = GrainDbClientOptions.Parse(
            provider.GetRequiredService<IConfiguration>().GetConnectionString(name)
                ?? throw new InvalidOperationException(
                    $"There is no connection string '{name}'; "
                        + $"set ConnectionStrings:{name} to the endpoints, like http://localhost:8080."
                )
        );
        configure?.Invoke(options);
        return new GrainDbClient(options);
    }
}
