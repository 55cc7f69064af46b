using GrainDb.Client;
using GrainDb.Paths.Tests;
using GrainDb.Server;
using GrainDb.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

[assembly: AssemblyFixture(typeof(Databases))]

namespace GrainDb.Paths.Tests;

/// <summary>
/// Two databases for all tests: a test cluster, and a node in a silo as users build it. The time limits are the
/// longest, because a busy machine can stand still for more than the usual ten seconds.
/// </summary>
public sealed class Databases : IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly TemporaryDirectory _data = new();
    private IHost? _silo;
    private GrainDbCluster? _cluster;

    public ClusterNode Node => _cluster!.Nodes[0];

    /// <summary>A client of the test cluster.</summary>
    public GrainDbClient Client { get; private set; } = null!;

    public LocalDatabase InCluster => Node.Services.GetRequiredService<LocalDatabase>();

    public LocalDatabase InSilo => _silo!.Services.GetRequiredService<LocalDatabase>();

    public async ValueTask InitializeAsync()
    {
        _cluster = await GrainDbCluster.StartAsync(
            new() { Patience = Hanging.Limit, ConfigureNode = silo => silo.AddGrainDb(node => node.Timeout = Timeout) }
        );
        Node.Http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        Client = new(new GrainDbClientOptions { Endpoints = [Node.Address.ToString()], Timeout = Timeout });

        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.UseOrleans(silo =>
            silo.UseLocalhostClustering(TestPorts.Take(), gatewayPort: 0)
                .AddGrainDb(node =>
                    (node.Node, node.DataDirectory, node.Bootstrap, node.Timeout) = ("a", _data.Path, ["a"], Timeout)
                )
                .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = Hanging.Limit)
        );
        var host = builder.Build();
        await host.StartAsync().WaitAsync(Hanging.Limit);
        _silo = host; // Orleans cannot stop a silo whose start failed
    }

    public async ValueTask DisposeAsync()
    {
        Client?.Dispose(); // null if the cluster did not start
        if (_silo is not null)
            await _silo.StopAsync().WaitAsync(Hanging.Limit);
        _silo?.Dispose();
        if (_cluster is not null)
            await _cluster.DisposeAsync();
        _data.Dispose();
    }
}
