using GrainDb.Client;
using GrainDb.Client.Tests;
using GrainDb.Server.Tests;

namespace GrainDb.Paths.Tests;

/// <summary>Two databases for all paths: the shared test cluster, and a node in a silo as users build it.</summary>
[CollectionDefinition(nameof(Databases))]
public sealed class Databases(ClusterFixture shared) : ICollectionFixture<Databases>, IAsyncLifetime
{
    public UserSilo Silo { get; } = new() { GatewayPort = TestPorts.Take() };

    public GrainDbCluster Cluster => shared.Cluster;

    public ClusterNode Node => shared.Cluster.Nodes[0];

    /// <summary>A client of the test cluster, over HTTP.</summary>
    public GrainDbClient Client => shared.Client;

    public GrainDbClient InCluster => shared.InNode;

    public GrainDbClient InSilo => Silo.Db;

    public ValueTask InitializeAsync() => Silo.InitializeAsync();

    public ValueTask DisposeAsync() => Silo.DisposeAsync();
}
