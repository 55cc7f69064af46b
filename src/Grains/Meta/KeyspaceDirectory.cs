using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Grains.Meta;

/// <summary>The keyspaces out of this node's view of the catalog.</summary>
internal sealed class KeyspaceDirectory(MetaRequests requests) : IKeyspaceDirectory
{
    public async ValueTask<KeyspaceDescriptor?> FindAsync(
        string name,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => (await requests.FindKeyspaceAsync(name, timeout, cancellationToken))?.Keyspace;
}
