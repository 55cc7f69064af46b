using GrainDb.Client;

namespace GrainDb.Providers;

/// <summary>Where a provider keeps its rows.</summary>
public abstract class GrainDbProviderOptions
{
    private protected GrainDbProviderOptions(string keyspace) => Keyspace = keyspace;

    /// <summary>
    /// A <see cref="GrainDbClientOptions.Parse">connection string</see>; null for the node in this silo. Providers with
    /// equal strings share one client.
    /// </summary>
    [Redact]
    public string? ConnectionString
    {
        get;
        set => (field, Client) = (value, null);
    }

    /// <summary>A strong keyspace. The provider creates it if it is missing.</summary>
    public string Keyspace { get; set; }

    /// <summary>The application's own client, in place of <see cref="ConnectionString"/>.</summary>
    internal GrainDbClient? Client { get; set; }
}
