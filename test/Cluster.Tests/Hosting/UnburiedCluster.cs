using GrainDb.Grains.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>
/// A cluster in which no node is ever declared dead. So a request that waits for a silent node fails, however much time
/// it has.
/// </summary>
internal sealed class UnburiedCluster : IAsyncDisposable
{
    private readonly TestDirectory _directory = new();

    public Network Network { get; } = new();

    public GrainDbCluster Cluster { get; private set; } = null!;

    public async Task StartAsync(int nodes, Action<IServiceCollection>? configure = null)
    {
        Cluster = await GrainDbCluster.StartAsync(
            _directory,
            [.. Enumerable.Repeat(1.0, nodes)],
            new StorageOptions(),
            Network,
            buriesFast: false,
            (_, services) =>
            {
                services.Configure<ClusterMembershipOptions>(options => options.LivenessEnabled = false);
                configure?.Invoke(services);
            }
        );
    }

    /// <summary>A node that is killed refuses calls, and one that is not swallows them.</summary>
    public void Silence(int node, bool isKilled = false)
    {
        if (isKilled)
            Cluster.Crash(node);
        else
            Network.Isolate($"Silo_{node}", Cluster.Silos.Keys, CutKind.BlackHole);
    }

    public async ValueTask DisposeAsync()
    {
        // The data is not needed, and an orderly stop may wait for calls that were swallowed.
        foreach (var node in Cluster.Nodes.Where(node => node.IsRunning))
            Cluster.Kill(node);
        await Cluster.DisposeAsync();
        _directory.Dispose();
    }
}
