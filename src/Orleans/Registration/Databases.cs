using GrainDb.Client;
using GrainDb.Providers.Rows;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace GrainDb.Providers.Registration;

/// <summary>The databases of one host. Providers on the same one get the same client.</summary>
internal sealed class Databases(IOptions<ClusterOptions> cluster, OwnNode? ownNode = null) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, GrainDbClient> _clients = new(StringComparer.Ordinal);
    private readonly Dictionary<(GrainDbClient, string), List<GrainDbProviderOptions>> _uses = [];

    /// <param name="provider">Names the provider in errors.</param>
    /// <param name="options">Its settings.</param>
    /// <exception cref="OrleansConfigurationException">A setting is wrong.</exception>
    public RowTable Open(string provider, GrainDbProviderOptions options)
    {
        var retention = (options as GrainDbStorageOptions)?.Retention ?? RowTable.DefaultRetention;
        if (retention < TimeSpan.FromMinutes(1) || retention > TimeSpan.FromDays(365))
            throw Wrong(provider, $"Retention is {retention}; it must be from 1 minute to 365 days.");
        if (string.IsNullOrEmpty(options.Keyspace))
            throw Wrong(provider, "Keyspace is empty.");

        lock (_gate)
        {
            var client = Connect(provider, options);
            if (options is GrainDbClusteringOptions && (client.Backend.IsOwnNode || NamesOwnNode(options)))
                throw Wrong(
                    provider,
                    "a silo's own node cannot keep the table that it needs for its start. "
                        + "Give the ConnectionString of another cluster, or call UseGrainDbMembership."
                );
            if (!_uses.TryGetValue((client, options.Keyspace), out var users))
                _uses[(client, options.Keyspace)] = users = [];
            users.Add(options);
            if (users[0].GetType() != options.GetType())
                throw Wrong(provider, $"a provider of another kind uses the keyspace '{options.Keyspace}'.");
            return new(client, options.Keyspace, cluster.Value.ServiceId, () => RetentionOf(users));
        }
    }

    public static OrleansConfigurationException Wrong(string provider, string problem) =>
        new($"GrainDb {provider}: {problem}");

    public void Dispose()
    {
        foreach (var client in _clients.Values)
            client.Dispose();
    }

    /// <summary>
    /// Any storage of a keyspace may be the one that creates it. All take the longest retention that one has set.
    /// Null if none has.
    /// </summary>
    private TimeSpan? RetentionOf(List<GrainDbProviderOptions> users)
    {
        lock (_gate)
            return users.OfType<GrainDbStorageOptions>().Max(storage => storage.GivenRetention);
    }

    private bool NamesOwnNode(GrainDbProviderOptions options) =>
        options is { Client: null, ConnectionString: { } text }
        && GrainDbClientOptions
            .Parse(text)
            .Endpoints.Any(endpoint =>
                Uri.TryCreate(endpoint, UriKind.Absolute, out var uri)
                && uri.IsLoopback
                && uri.Port == ownNode?.HttpPort
            );

    private GrainDbClient Connect(string provider, GrainDbProviderOptions options)
    {
        var client = options.Client;
        if (client is null && options.ConnectionString is { } text && !_clients.TryGetValue(text, out client))
        {
            try
            {
                _clients[text] = client = new GrainDbClient(text);
            }
            catch (ArgumentException exception)
            {
                throw Wrong(provider, $"the ConnectionString is wrong. {exception.Message}");
            }
        }

        return client
            ?? ownNode?.Client
            ?? throw Wrong(provider, "it has no ConnectionString, and this host has no node (AddGrainDb).");
    }
}
