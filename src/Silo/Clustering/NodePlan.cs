using System.Net;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement.Links;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.Clustering;

/// <summary>The options of one node and its silo.</summary>
/// <param name="Node">Options of the node.</param>
/// <param name="Address">Address of its silo.</param>
/// <param name="SiloPort">Port for other silos.</param>
/// <param name="GatewayPort">Port for Orleans clients; 0 for none.</param>
/// <param name="Membership">The membership table.</param>
internal sealed record NodePlan(
    NodeOptions Node,
    IPAddress Address,
    int SiloPort,
    int GatewayPort,
    string ClusterId,
    MembershipChoice Membership
)
{
    /// <summary>Whether all nodes of the cluster are in this process.</summary>
    public bool IsEmbedded { get; init; }

    /// <summary>Whether the silo replaces one that this process has lost.</summary>
    public bool IsComeback { get; init; }

    /// <summary>The process's ownership of the node's directory, which outlives each host.</summary>
    internal DirectoryOwnership? Ownership { get; init; }

    /// <summary>Gives the silo the cluster's own membership table; null with another one.</summary>
    public Action<ISiloBuilder>? AddMembership { get; init; }

    /// <summary>
    /// The node's way to other regions; null if all nodes of the database are in one Orleans cluster.
    /// </summary>
    internal IRegionNetwork? Regions { get; init; }

    /// <summary>Plans the nodes of this process. The first one serves HTTP.</summary>
    /// <param name="size">Of an embedded cluster; null for a single node.</param>
    internal static IReadOnlyList<NodePlan> For(ServerOptions options, EmbeddedSize? size) =>
        options switch
        {
            EmbeddedOptions embedded => ForEmbedded(embedded, size!),
            SingleNodeOptions node => [ForSingle(node)],
            _ => throw new ArgumentOutOfRangeException(nameof(options)),
        };

    /// <summary>
    /// Plans the nodes of an embedded database with regions. Each region has its own membership table, and so its own
    /// Orleans cluster.
    /// </summary>
    /// <param name="regions">What the data directory has.</param>
    /// <param name="addresses">Where each region of the settings serves HTTP.</param>
    internal static IReadOnlyList<NodePlan> For(
        EmbeddedOptions options,
        EmbeddedRegions regions,
        IReadOnlyList<HttpBinding> addresses
    )
    {
        var nodes = options
            .Regions.Zip(addresses, (region, http) =>
                Enumerable
                    .Range(1, regions.Nodes)
                    .Select(number => (Name: EmbeddedRegions.NodeName(region, number), Region: region, Http: http))
            )
            .SelectMany(region => region)
            .ToList();
        var bootstrap = Bootstrap(regions.AtCreation, number => EmbeddedRegions.NodeName(regions.Regions[0], number));
        var network = new LoopbackRegions(
            nodes.ToDictionary(node => node.Name, node => node.Region, StringComparer.Ordinal),
            options.RegionDelay
        );
        var ports = FreePorts
            .Take(IPAddress.Loopback, nodes.Count + addresses.Count)
            .Except(addresses.Select(http => http.Port)); // those are not bound yet
        return [.. nodes.Zip(ports, (node, port) =>
            {
                var plan = Embedded(
                    options,
                    node.Name,
                    bootstrap,
                    node.Http,
                    port,
                    Path.Combine(EmbeddedMembershipDirectory(options), node.Region)
                );
                plan.Node.Region = node.Region;
                return plan with { Regions = network.Of(node.Name) };
            })];
    }

    private static List<NodePlan> ForEmbedded(EmbeddedOptions options, EmbeddedSize size)
    {
        var bootstrap = Bootstrap(size.AtCreation ?? size.Nodes, number => $"node{number}");
        return
        [
            .. FreePorts
                .Take(IPAddress.Loopback, size.Nodes)
                .Select(
                    (port, index) =>
                        Embedded(
                            options,
                            $"node{index + 1}",
                            bootstrap,
                            options.Http,
                            port,
                            EmbeddedMembershipDirectory(options)
                        )
                ),
        ];
    }

    /// <summary>An odd number of the first nodes.</summary>
    private static List<string> Bootstrap(int nodes, Func<int, string> nameOf) =>
        [.. Enumerable.Range(1, Math.Min(nodes - 1 + (nodes % 2), NodeOptions.MaxBootstrapNodes)).Select(nameOf)];

    private static NodePlan Embedded(
        EmbeddedOptions options,
        string name,
        IReadOnlyList<string> bootstrap,
        HttpBinding http,
        int port,
        string membership
    ) =>
        new(
            NodeOf(options, name, bootstrap, http.UrlAt(IPAddress.Loopback)),
            IPAddress.Loopback,
            port,
            GatewayPort: 0,
            options.ClusterId,
            new MembershipChoice.InDirectory(membership)
        )
        {
            IsEmbedded = true,
        };

    public static string EmbeddedMembershipDirectory(EmbeddedOptions options) =>
        Path.Combine(options.DataDirectory, "cluster");

    private static NodePlan ForSingle(SingleNodeOptions options)
    {
        var free = new Queue<int>(FreePorts.Take(options.Advertise, 2));
        var node = NodeOf(options, options.Name, options.Bootstrap, options.Http.UrlAt(options.Advertise));
        (node.Region, node.IsWitness, node.Weight) = (options.Region, options.IsWitness, options.Weight);
        node.SharedHostSettings[Settings.Auth.Key] = options.RequiresKeys ? "keys" : "open";
        if (options.Bootstrap.Count > 0)
            node.SharedHostSettings[Settings.Bootstrap.Key] = string.Join(',', options.Bootstrap);
        return new NodePlan(
            node,
            options.Advertise,
            options.SiloPort == 0 ? free.Dequeue() : options.SiloPort,
            options.GatewayPort == 0 ? free.Dequeue() : options.GatewayPort,
            options.ClusterId,
            options.Membership
        );
    }

    private static NodeOptions NodeOf(ServerOptions options, string name, IReadOnlyList<string> bootstrap, string url)
    {
        var node = new NodeOptions
        {
            Name = name,
            DataDirectory = Path.Combine(options.DataDirectory, name),
            BootstrapNodes = bootstrap,
            HttpEndpoint = url,
            Version = ProgramVersion.Of(typeof(NodePlan).Assembly),
        };
        options.Values.ApplyTo(node);
        return node;
    }
}
