using GrainDb.Membership.Starting;

namespace GrainDb.Server;

/// <summary>How a silo finds the others when the nodes keep the membership table themselves.</summary>
public sealed class GrainDbMembershipOptions
{
    /// <summary>
    /// The address or name of this host for the other silos. By default it is the address that the silo advertises.
    /// </summary>
    public string? Advertise { get; set; }

    /// <summary>
    /// Cluster ports of silos, as <c>HOST</c> or <c>HOST:PORT</c>. All silos can have the same list, if it begins with
    /// the one in whose directory <c>graindb init</c> has run.
    /// </summary>
    public IReadOnlyList<string> Join { get; set; } = [];

    /// <summary>The file with a join token. A silo needs it only for its first start.</summary>
    public string? TokenFile { get; set; }

    /// <summary>The port for joining and for the membership group; 11112 by default.</summary>
    public int ClusterPort { get; set; } = NodeAddressing.DefaultClusterPort;
}
