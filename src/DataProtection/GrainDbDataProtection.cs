using GrainDb.Client;
using GrainDb.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;

namespace Microsoft.AspNetCore.DataProtection;

/// <summary>
/// Keeps the keys with which ASP.NET protects cookies and tokens in GrainDb. Whoever can read their keyspace or its
/// backups can forge logins, unless the application also has the keys encrypted.
/// </summary>
public static class GrainDbDataProtection
{
    private const string DefaultKeyspace = "data-protection";

    /// <summary>
    /// Keeps the keys in the database of the program's <see cref="GrainDbClient"/>. In a silo with a node, that is the
    /// silo's own database.
    /// </summary>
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
        ArgumentException.ThrowIfNullOrEmpty(keyspace);
        builder
            .Services.AddOptions<KeyManagementOptions>()
            .Configure<IServiceProvider>(
                (options, host) =>
                    options.XmlRepository = new KeyRepository(
                        () => host.GetRequiredKeyedService<GrainDbClient>(clientKey),
                        keyspace
                    )
            );
        return builder;
    }
}
