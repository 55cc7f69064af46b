using System.Net.Security;
using GrainDb.Grains.Meta;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Ring;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Membership.Leading;
using GrainDb.Silo.Trust;
using Orleans.Configuration;
using Orleans.Connections.Security;

namespace GrainDb.Silo.Membership;

/// <summary>Puts a silo on the cluster's own membership, with mutual TLS on its silo and gateway ports.</summary>
internal static class MemberSilo
{
    /// <summary>
    /// No node can have this name. A node with it as its only bootstrap node never creates a database.
    /// </summary>
    private const string Nobody = "(the first node)";

    /// <summary>
    /// An older catalog may lack nodes that have joined since, and through which alone the catalog can be reached.
    /// </summary>
    private static readonly TimeSpan CurrentFor = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Completes the plan of a node. The founder is the only bootstrap node, and only until it has created the
    /// database. If it comes back with an empty disk, it joins like any other node. The founder of a further region is
    /// not that founder, and has no first key.
    /// </summary>
    public static NodePlan Complete(this GroupMember member, NodePlan plan)
    {
        var founder = member.Directory.Origin?.Founder;
        plan.Node.BootstrapNodes =
        [
            founder is null || (founder == member.Self.Node && member.Directory.FirstKey is null) ? Nobody : founder,
        ];
        plan.Node.Region = member.Self.Region ?? plan.Node.Region;
        return plan with
        {
            ClusterId = Settings.ClusterId.Default!, // certificates tell clusters apart
            AddMembership = silo => Add(silo, member),
            Regions = member.Self.Region is null ? null : member.Regions,
        };
    }

    private static void Add(ISiloBuilder silo, GroupMember member)
    {
        silo.Services.AddSingleton<IJoinTokens>(new JoinTokens(member, TimeProvider.System));
        silo.Services.AddSingleton(services =>
        {
            var view = new Lazy<IClusterMembershipService>(services.GetRequiredService<IClusterMembershipService>);
            return new GroupMembershipTable(
                member,
                services.GetRequiredService<ILocalSiloDetails>(),
                services.GetRequiredService<SiloLoss>(),
                () => view.Value,
                TimeProvider.System
            );
        });
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services =>
            services.GetRequiredService<GroupMembershipTable>()
        );
        silo.Services.AddSingleton<IMembershipTable>(services => services.GetRequiredService<GroupMembershipTable>());
        silo.AddStartupTask(
            (services, _) =>
            {
                var meta = services.GetRequiredService<MetaCache>();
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
                return Task.CompletedTask;
            }
        );
        // The leader tells every change.
        silo.Configure<ClusterMembershipOptions>(options => options.UseLivenessGossip = false);
        silo.UseTls(tls =>
        {
            tls.LocalServerCertificateSelector = (_, _) => member.Certificate.Certificate;
            tls.LocalClientCertificateSelector = (_, _, _, _, _) => member.Certificate.Certificate;
            tls.RemoteCertificateMode = RemoteCertificateMode.RequireCertificate;
            tls.RemoteCertificateValidation = (certificate, _, errors) =>
                ClusterTrust.Accepts(errors) && !member.ShutOut.Refuses(certificate);
            tls.OnAuthenticateAsServer = (_, options) =>
                member.Trust.Apply((SslServerAuthenticationOptions)options.SslServerAuthenticationOptions);
            tls.OnAuthenticateAsClient = (_, options) =>
            {
                options.TargetHost = "graindb"; // required, and not compared
                member.Trust.Apply((SslClientAuthenticationOptions)options.SslClientAuthenticationOptions);
            };
        });
    }
}
