using System.Net;
using GrainDb.Grains.Node;
using GrainDb.Server;
using GrainDb.Support;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace GrainDb.Benchmarks.Server;

/// <summary>Three silos in this process, each with a node and its HTTP API.</summary>
internal sealed class Silos : IAsyncDisposable
{
    public static readonly string[] Nodes = ["a", "b", "c"];

    private readonly TemporaryDirectory _data = new();
    private readonly IPEndPoint _primary = new(IPAddress.Loopback, TestPorts.Take());
    private readonly Dictionary<string, IHost> _hosts;

    private Silos(Action<NodeOptions> configure) =>
        _hosts = Nodes.ToDictionary(name => name, name => Build(name, configure), StringComparer.Ordinal);

    public IServiceProvider this[string node] => _hosts[node].Services;

    public static async Task<Silos> StartAsync(Action<NodeOptions> configure)
    {
        var silos = new Silos(configure);
        foreach (var name in Nodes)
            await silos._hosts[name].StartAsync();
        await Task.WhenAll(Nodes.Select(name => silos[name].GetRequiredService<LocalDatabase>().WaitUntilReadyAsync()));
        return silos;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var name in Enumerable.Reverse(Nodes)) // the first silo has the membership table
        {
            await _hosts[name].StopAsync();
            _hosts[name].Dispose();
        }

        _data.Dispose();
    }

    private IHost Build(string name, Action<NodeOptions> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.UseOrleans(silo =>
            silo.UseLocalhostClustering(name == Nodes[0] ? _primary.Port : TestPorts.Take(), gatewayPort: 0, _primary)
                .AddGrainDb(options =>
                {
                    (options.Node, options.DataDirectory, options.Bootstrap) = (name, _data.Path, Nodes);
                    options.HttpPort = TestPorts.Take();
                    options.ConfigureNode = (node, _) => configure(node);
                })
        );
        return builder.Build();
    }
}
