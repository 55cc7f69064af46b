namespace GrainDb.Client.Core.Backend;

/// <summary>Keyspaces and their indexes. Settings and definitions have the JSON of the HTTP API.</summary>
internal interface ICatalogBackend
{
    /// <summary>Fails with <c>keyspace_exists</c> if the keyspace exists with other settings.</summary>
    Task CreateKeyspaceAsync(string name, byte[] settings, CancellationToken cancellationToken);

    Task<KeyspaceDocument> GetKeyspaceAsync(string name, CancellationToken cancellationToken);

    Task<IReadOnlyList<KeyspaceInfo>> ListKeyspacesAsync(CancellationToken cancellationToken);

    /// <summary>Changes some settings. The operation names the call in spans and metrics.</summary>
    Task ChangeKeyspaceAsync(string operation, string name, byte[] settings, CancellationToken cancellationToken);

    Task DeleteKeyspaceAsync(string name, CancellationToken cancellationToken);

    /// <summary>Creates an index unless it exists.</summary>
    /// <returns>True if it is known to be ready.</returns>
    Task<bool> CreateIndexAsync(string keyspace, string name, byte[] definition, CancellationToken cancellationToken);

    /// <returns>The keys that the index's build has passed; null once the index is ready.</returns>
    Task<long?> GetBuildProgressAsync(string keyspace, string name, CancellationToken cancellationToken);

    Task DeleteIndexAsync(string keyspace, string name, CancellationToken cancellationToken);
}
