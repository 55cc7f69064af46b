using GrainDb.Interfaces.Replicas;

namespace GrainDb.Interfaces.Eventual;

/// <summary>The replicas of a partition of an eventual keyspace.</summary>
/// <param name="Version">
/// Grows with every change. Requests have it, and a replica with a newer version refuses them.
/// </param>
/// <param name="Members">The replicas, in order of preference; while the partition moves, the old ones.</param>
/// <param name="Incoming">
/// While the partition moves, the new replicas. Requests then need their level in both sets. Empty otherwise.
/// </param>
/// <param name="Fallbacks">Nodes that take hints for members that do not answer, in order.</param>
[GenerateSerializer, Immutable, Alias("graindb.partition-configuration")]
public sealed record PartitionConfiguration(
    [property: Id(0)] long Version,
    [property: Id(1)] ReplicaDescriptor[] Members,
    [property: Id(2)] ReplicaDescriptor[] Incoming,
    [property: Id(3)] string[] Fallbacks
)
{
    /// <summary>
    /// The nodes that coordinate repeatable writes, see <see cref="Ranges.RangeDescriptor.Coordinators"/>.
    /// </summary>
    [Id(4)]
    public string[]? Coordinators { get; init; }

    /// <summary>The region of each node that has a replica or takes hints; null if all are in one region.</summary>
    [Id(5)]
    public IReadOnlyDictionary<string, string>? Regions { get; init; }

    /// <summary>Whether the partition is moving.</summary>
    public bool IsJoint => Incoming.Length > 0;

    /// <summary>All old and new replicas, each once.</summary>
    public IReadOnlyList<ReplicaDescriptor> All => IsJoint ? Members.Union(Incoming).ToArray() : Members;

    /// <summary>Whether a replica is one of them.</summary>
    public bool Contains(Guid replica) =>
        Array.Exists(Members, member => member.Id == replica) || Array.Exists(Incoming, member => member.Id == replica);

    /// <summary>The region of one of its nodes; empty if all are in one region.</summary>
    public string RegionOf(string node) => Regions?.GetValueOrDefault(node) ?? "";

    /// <summary>
    /// Returns the part that lies in a region; everything if all nodes are in one region, whatever its name.
    /// </summary>
    public PartitionConfiguration Within(string region) =>
        Regions is null
            ? this
            : this with
            {
                Members = Array.FindAll(Members, replica => RegionOf(replica.Node) == region),
                Incoming = Array.FindAll(Incoming, replica => RegionOf(replica.Node) == region),
                Fallbacks = Array.FindAll(Fallbacks, node => RegionOf(node) == region),
                Coordinators = Array.FindAll(Coordinators ?? [], node => RegionOf(node) == region) is [_, ..] places
                    ? places
                    : null,
            };
}
