using GrainDb.Engine.Wal;
using GrainDb.Membership;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.Clustering;

/// <summary>The cluster's own membership, in the program.</summary>
internal static class OwnMembership
{
    /// <summary>Completes the plan of a node. Its gateway needs a certificate too.</summary>
    public static NodePlan Complete(this GroupMember member, NodePlan plan)
    {
        member.Place(plan.Node);
        return plan with
        {
            ClusterId = Settings.ClusterId.Default!, // certificates tell clusters apart
            AddMembership = silo =>
                MemberSilo.Add(
                    silo,
                    () => member,
                    guardsGateway: true,
                    services => services.GetRequiredService<SiloLoss>().Report(SiloLoss.DeclaredDead)
                ),
            Regions = member.Self.Region is null ? null : member.Regions,
        };
    }

    /// <summary>
    /// Two membership tables would make two clusters of one database, and a forgotten <c>init</c> a second database.
    /// </summary>
    /// <exception cref="StartRefusedException">
    /// The directory is meant for the cluster's own membership, and the server is started with another table.
    /// </exception>
    public static void RequireSameMembership(ServerOptions options)
    {
        if (options is SingleNodeOptions { Membership: MembershipChoice.Own })
            return;
        var remedy =
            $"start it with {Settings.Node.Option}, "
            + $"and without {Settings.Membership.Option} and {Settings.Bootstrap.Option}";
        if (Founding.IsPrepared(options.DataDirectory))
            throw new StartRefusedException(
                $"{Settings.Data.Option} {options.DataDirectory}: "
                    + $"`graindb init` prepared it for the cluster's own membership; {remedy}"
            );
        var nodes = options is SingleNodeOptions single
            ? [single.NodeDirectory]
            : Directory.GetDirectories(options.DataDirectory);
        if (Array.Find(nodes, node => PathStatus.UnlessDenied(() => Founding.HasJoined(node))) is { } joined)
            throw new StartRefusedException(
                $"node {Path.GetFileName(joined)} in {options.DataDirectory} uses the cluster's own membership; "
                    + $"{remedy}"
            );
    }
}
