using GrainDb.Client;
using GrainDb.Client.Core;
using GrainDb.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Microsoft.AspNetCore.DataProtection;

/// <summary>
/// Keeps the keys with which ASP.NET protects cookies and tokens in GrainDb. Whoever can read their keyspace or its
/// backups can forge logins, unless the application also has the keys encrypted.
/// </summary>
public static class GrainDbDataProtection
{
    private const string DefaultKeyspace = "data-protection";

    /// <summary>Keeps the keys in the database of the program's <see cref="GrainDbClient"/>.</summary>
    /// <param name="builder">What <c>AddDataProtection</c> has returned.</param>
    /// <param name="keyspace">A strong keyspace. It is created if it is missing.</param>
    /// <param name="clientKey">The name of a keyed client; null for the program's only one.</param>
    public static IDataProtectionBuilder PersistKeysToGrainDb(
        this IDataProtectionBuilder builder,
        string keyspace = DefaultKeyspace,
        string? clientKey = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        return Persist(builder, keyspace, host => new ClientValues(
            host.GetRequiredKeyedService<GrainDbClient>(clientKey)
        ));
    }

    /// <summary>Keeps the keys through the node in this silo. Call it after the silo's <c>AddGrainDb</c>.</summary>
    /// <param name="builder">What <c>AddDataProtection</c> has returned.</param>
    /// <param name="keyspace">A strong keyspace. It is created if it is missing.</param>
    /// <exception cref="InvalidOperationException">The services have no node yet.</exception>
    public static IDataProtectionBuilder PersistKeysToGrainDbNode(
        this IDataProtectionBuilder builder,
        string keyspace = DefaultKeyspace
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (!builder.Services.Any(service => service.ServiceType == typeof(IPlainValues)))
            throw new InvalidOperationException(
                "This host has no GrainDb node yet. Call PersistKeysToGrainDbNode after the silo's AddGrainDb, "
                    + "or call PersistKeysToGrainDb to use a GrainDbClient."
            );
        StartAfterSilo(builder.Services);
        return Persist(builder, keyspace, host => host.GetRequiredService<IPlainValues>());
    }

    /// <summary>
    /// ASP.NET reads the keys in a hosted service, which holds the host's start meanwhile. An earlier call such as
    /// <c>AddSession</c> has put that service before the silo, where it would wait for the node in vain.
    /// </summary>
    private static void StartAfterSilo(IServiceCollection services)
    {
        var reader = services.FirstOrDefault(service =>
            service.ServiceType == typeof(IHostedService)
            && service.ImplementationType?.Assembly == typeof(KeyManagementOptions).Assembly
        );
        if (reader is not null && services.Remove(reader))
            services.Add(reader);
    }

    private static IDataProtectionBuilder Persist(
        IDataProtectionBuilder builder,
        string keyspace,
        Func<IServiceProvider, IPlainValues> connect
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(keyspace);
        builder
            .Services.AddOptions<KeyManagementOptions>()
            .Configure<IServiceProvider>(
                (options, host) => options.XmlRepository = new KeyRepository(() => connect(host), keyspace)
            );
        return builder;
    }
}
