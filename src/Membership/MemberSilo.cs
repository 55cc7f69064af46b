using System.Net.Security;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Ring;
using GrainDb.Membership.Leading;
using GrainDb.Membership.Trust;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Connections.Security;

namespace GrainDb.Membership;

/// <summary>Puts a silo on the cluster's own membership, with mutual TLS between silos.</summary>
internal static class MemberSilo
{
    /// <summary>
    /// No node can have this name. A node with it as its only bootstrap node never creates a database.
    /// </summary>
    public const string Nobody = "(the first node)";

    /// <summary>
    /// An older catalog may lack nodes that have joined since, and through which alone the catalog can be reached.
    /// </summary>
    private static readonly TimeSpan CurrentFor = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Completes the settings of a node. The founder is the only bootstrap node, and only until it has created the
    /// database. If it comes back with an empty disk, it joins like any other node. The founder of a further region is
    /// not that founder, and has no first key.
    /// </summary>
    public static void Place(this GroupMember member, NodeOptions node)
    {
        var founder = member.Directory.Origin?.Founder;
        node.BootstrapNodes =
        [
            founder is null || (founder == member.Self.Node && member.Directory.FirstKey is null) ? Nobody : founder,
        ];
        node.AwaitedNodes = member.Directory.Origin?.AwaitedNodes;
        node.Region = member.Self.Region ?? node.Region;
    }

    /// <param name="started">Returns the member. Nothing calls it before the silo starts.</param>
    /// <param name="guardsGateway">Whether Orleans' clients need a node's certificate too.</param>
    /// <param name="onDead">Ends the start of a silo that is declared dead.</param>
    public static void Add(
        ISiloBuilder silo,
        Func<GroupMember> started,
        bool guardsGateway,
        Action<IServiceProvider> onDead
    )
    {
        silo.Services.AddSingleton<IJoinTokens>(new JoinTokens(started, TimeProvider.System));
        silo.Services.AddSingleton(services =>
        {
            var view = new Lazy<IClusterMembershipService>(services.GetRequiredService<IClusterMembershipService>);
            return new GroupMembershipTable(
                started,
                services.GetRequiredService<ILocalSiloDetails>(),
                () => onDead(services),
                () => view.Value,
                TimeProvider.System
            );
        });
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services =>
            services.GetRequiredService<GroupMembershipTable>()
        );
        silo.Services.AddSingleton<IMembershipTable>(services => services.GetRequiredService<GroupMembershipTable>());
        silo.AddStartupTask(
            async (services, _) =>
            {
                var (member, meta) = (started(), services.GetRequiredService<CatalogCache>());
                member.StateOf = node => meta.Current?.FindNode(node)?.State;
                member.Nodes = () =>
                    [
                        .. (meta.Current?.Nodes ?? []).Select(row => new CatalogNode(
                            row.Name,
                            row.Incarnation,
                            row.State == NodeState.Removed
                        )),
                    ];
                member.IsStranger = node =>
                    member.StateOf(node) is { } state ? state == NodeState.Removed : meta.Age < CurrentFor;
                if (await services.GetRequiredService<NodeStorage>().Admission)
                    member.Directory.StopEarlierReleases();
            }
        );
        // The leader tells every change.
        silo.Configure<ClusterMembershipOptions>(options => options.UseLivenessGossip = false);
        var tls = TlsOf(started);
        silo.Configure<SiloConnectionOptions>(options =>
        {
            options.ConfigureSiloInboundConnection(connection => connection.UseServerTls(tls));
            options.ConfigureSiloOutboundConnection(connection => connection.UseClientTls(tls));
            if (guardsGateway)
                options.ConfigureGatewayInboundConnection(connection => connection.UseServerTls(tls));
        });
    }

    private static TlsOptions TlsOf(Func<GroupMember> member) =>
        new()
        {
            LocalServerCertificateSelector = (_, _) => member().Certificate.Certificate,
            LocalClientCertificateSelector = (_, _, _, _, _) => member().Certificate.Certificate,
            RemoteCertificateMode = RemoteCertificateMode.RequireCertificate,
            RemoteCertificateValidation = (certificate, _, errors) =>
                ClusterTrust.Accepts(errors) && !member().ShutOut.Refuses(certificate),
            OnAuthenticateAsServer = (_, options) =>
                member().Trust.Apply((SslServerAuthenticationOptions)options.SslServerAuthenticationOptions),
            OnAuthenticateAsClient = (_, options) =>
            {
                options.TargetHost = "graindb"; // required, and not compared
                member().Trust.Apply((SslClientAuthenticationOptions)options.SslClientAuthenticationOptions);
            },
        };
}
