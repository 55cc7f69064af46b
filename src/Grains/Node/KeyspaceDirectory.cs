using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Grains.Node;

/// <summary>The keyspaces out of this node's view of the catalog.</summary>
internal sealed class KeyspaceDirectory(MetaRequests requests, CatalogCache catalog, NodeOptions node, ILeaderHost host)
    : IKeyspaceDirectory
{
    public async ValueTask<KeyspaceDescriptor?> FindAsync(
        string name,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => (await requests.FindKeyspaceAsync(name, timeout, cancellationToken))?.Keyspace;

    public KeyspaceLayout? FindLayout(string name) =>
        catalog.Current is { } view && view.FindActive(name) is { } map
            ? new(node.Name, node.Region, map.Ranges, range => host.FindLeader(range) is not null)
            {
                IsInOneRegion = PartitionCopies.AreInOneRegion(view, map),
            }
            : null;

    public Failure? FindLostKeys(string name) => catalog.FindLostKeys(name);
}
