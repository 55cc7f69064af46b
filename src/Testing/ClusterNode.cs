using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.TestingHost;

namespace GrainDb.Testing;

/// <summary>One node of a <see cref="GrainDbCluster"/>.</summary>
public sealed class ClusterNode
{
    private volatile InProcessSiloHandle? _silo;

    internal ClusterNode(string name, string region, int port)
    {
        (Name, Region) = (name, region);
        EndPoint = new IPEndPoint(IPAddress.Loopback, port);
        Address = new Uri($"http://{EndPoint}");
        Http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = Address };
    }

    /// <summary>
    /// The name that the database has for it: <c>node1</c>, <c>node2</c> and so on; with regions <c>eu1</c>, <c>us1</c>
    /// and so on.
    /// </summary>
    public string Name { get; }

    /// <summary>Its region; <c>local</c> in a cluster without regions.</summary>
    public string Region { get; }

    /// <summary>Where it serves the HTTP API. Stays the same when the node is killed and started again.</summary>
    public Uri Address { get; }

    /// <summary>A client for <see cref="Address"/>. It belongs to the cluster, so do not dispose it.</summary>
    public HttpClient Http { get; }

    /// <summary>
    /// Whether it runs: it was neither killed, nor did it end because the other nodes declared it dead.
    /// </summary>
    public bool IsRunning =>
        !IsKilled
        && _silo is { IsActive: true } silo
        && !silo
            .ServiceProvider.GetRequiredService<IHostApplicationLifetime>()
            .ApplicationStopping.IsCancellationRequested;

    /// <summary>
    /// The services of the node's silo: its <c>GrainDbClient</c>, <see cref="IGrainFactory"/>,
    /// <see cref="IClusterClient"/>, and what <see cref="GrainDbClusterOptions.ConfigureNode"/> added. Every start of
    /// the node makes new ones.
    /// </summary>
    /// <exception cref="InvalidOperationException">The node does not run.</exception>
    public IServiceProvider Services =>
        IsRunning
            ? Silo.ServiceProvider
            : throw new InvalidOperationException(
                $"{Name} does not run; {nameof(GrainDbCluster.RestartAsync)} starts it again"
            );

    internal IPEndPoint EndPoint { get; }

    internal WallClock Clock { get; } = new();

    /// <summary>The last one that was started.</summary>
    internal InProcessSiloHandle Silo
    {
        get => _silo ?? throw new InvalidOperationException($"{Name} has not started");
        set => (_silo, IsKilled) = (value, false);
    }

    internal bool HasStarted => _silo is not null;

    internal bool IsKilled { get; set; }

    /// <summary>Of its last start.</summary>
    internal EventLog Events { get; set; } = new();

    /// <summary>Null when the node serves none, or has not started.</summary>
    internal NodeHttp? Server { get; set; }

    /// <inheritdoc/>
    public override string ToString() => Name;
}
