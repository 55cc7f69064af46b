using GrainDb.Client;
using GrainDb.Client.Tests;
using GrainDb.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace GrainDb.Paths.Tests;

/// <summary>Two databases for all paths: the shared test cluster, and a node in a silo as users build it.</summary>
[CollectionDefinition(nameof(Databases))]
public sealed class Databases(ClusterFixture shared) : ICollectionFixture<Databases>, IAsyncLifetime
{
    private readonly TemporaryDirectory _data = new();
    private IHost? _silo;

    public ClusterNode Node => shared.Cluster.Nodes[0];

    /// <summary>A client of the test cluster.</summary>
    public GrainDbClient Client => shared.Client;

    public LocalDatabase InCluster => Node.Services.GetRequiredService<LocalDatabase>();

    public LocalDatabase InSilo => _silo!.Services.GetRequiredService<LocalDatabase>();

    public async ValueTask InitializeAsync()
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.UseOrleans(silo =>
            silo.UseLocalhostClustering(TestPorts.Take(), gatewayPort: 0)
                .AddGrainDb(node =>
                    (node.Node, node.DataDirectory, node.Bootstrap, node.Timeout) = (
                        "a",
                        _data.Path,
                        ["a"],
                        ClusterFixture.Timeout
                    )
                )
                .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = Hanging.Limit)
        );
        var host = builder.Build();
        await host.StartAsync().WaitAsync(Hanging.Limit);
        _silo = host; // Orleans cannot stop a silo whose start failed
    }

    public async ValueTask DisposeAsync()
    {
        if (_silo is not null)
            await _silo.StopAsync().WaitAsync(Hanging.Limit);
        _silo?.Dispose();
        _data.Dispose();
    }
}
