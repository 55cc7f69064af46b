using GrainDb.Grains.Meta;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Grains.Keyspaces;

/// <summary>The keyspaces out of this node's view of the catalog.</summary>
internal sealed class KeyspaceDirectory(MetaRequests requests) : IKeyspaceDirectory
{
    public async ValueTask<KeyspaceDescriptor?> FindAsync(
        string name,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => (await requests.FindKeyspaceAsync(name, timeout, cancellationToken))?.Keyspace;
}
