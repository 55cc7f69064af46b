using GrainDb.Grains.Node;
using GrainDb.Grains.Sagas.Http;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Server.Hosting;

/// <summary>
/// A node that the test cluster has added to a silo before the application's code runs. The application's
/// <see cref="GrainDbSilo.AddGrainDb"/> then changes this node's settings, except those that place it in its cluster.
/// </summary>
internal sealed class PreparedNode
{
    private readonly NodeOptions _node;
    private readonly StorageOptions _storage;

    private PreparedNode(NodeOptions node, StorageOptions storage)
    {
        (_node, _storage) = (node, storage);
        Options = new GrainDbOptions { Weight = node.Weight };
    }

    /// <summary>The application's settings, or the defaults.</summary>
    public GrainDbOptions Options { get; }

    /// <summary>Whether the application has called <see cref="GrainDbSilo.AddGrainDb"/>.</summary>
    public bool IsConfigured { get; private set; }

    /// <summary>Adds a node and its client.</summary>
    public static void AddTo(ISiloBuilder silo, NodeOptions node, StorageOptions storage)
    {
        var prepared = new PreparedNode(node, storage);
        silo.Services.AddSingleton(prepared);
        GrainDbSilo.AddNode(silo, node, storage, prepared.Options);
    }

    /// <summary>Returns null in a silo outside the test cluster.</summary>
    public static PreparedNode? Find(IServiceCollection services) =>
        (PreparedNode?)
            services.FirstOrDefault(service => service.ServiceType == typeof(PreparedNode))?.ImplementationInstance;

    /// <summary>Applies the application's settings.</summary>
    /// <exception cref="ArgumentException">A setting is wrong.</exception>
    public void Configure(IServiceCollection services, Action<GrainDbOptions> configure)
    {
        IsConfigured = true;
        var place = Place.Of(_node);
        configure(Options);
        (Options.Node, Options.DataDirectory, Options.Bootstrap, Options.HttpPort) = (
            place.Name,
            place.Directory,
            place.Bootstrap,
            null
        );
        if (Options.FindProblem() is { } problem)
            throw new ArgumentException(problem, nameof(configure));

        Options.ApplyTo(_node);
        var storage = _storage.Copy(); // all nodes and all their starts share the original
        Options.ConfigureNode?.Invoke(_node, storage);
        place.ApplyTo(_node);
        services.AddSingleton(storage);
        services.AddHttpSagaServices(_node.SagaHttp);
    }

    /// <summary>The settings that belong to the cluster.</summary>
    private sealed record Place(
        string Name,
        string Region,
        bool IsWitness,
        string Directory,
        IReadOnlyList<string> Bootstrap,
        string? HttpEndpoint
    )
    {
        public static Place Of(NodeOptions node) =>
            new(node.Name, node.Region, node.IsWitness, node.DataDirectory, node.BootstrapNodes, node.HttpEndpoint);

        public void ApplyTo(NodeOptions node)
        {
            (node.Name, node.Region, node.IsWitness) = (Name, Region, IsWitness);
            (node.DataDirectory, node.BootstrapNodes, node.HttpEndpoint) = (Directory, Bootstrap, HttpEndpoint);
        }
    }
}
