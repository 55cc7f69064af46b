using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Cluster.Tests;

/// <summary>Changes of keyspaces without an idempotency key.</summary>
internal static class CatalogCalls
{
    extension(IKeyspaceCatalog catalog)
    {
        public Task<KeyspaceChange> CreateAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken) =>
            catalog.CreateAsync(keyspace, idempotency: null, cancellationToken);

        public Task<KeyspaceChange> UpdateAsync(
            string name,
            KeyspacePatch patch,
            CancellationToken cancellationToken
        ) => catalog.UpdateAsync(name, patch, idempotency: null, cancellationToken);

        public Task<KeyspaceChange> DeleteAsync(string name, CancellationToken cancellationToken) =>
            catalog.DeleteAsync(name, idempotency: null, cancellationToken);
    }
}
