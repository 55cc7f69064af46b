using System.IO.Hashing;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Chooses the replica that coordinates a key's repeatable writes. It is always the one on the same node, whatever node
/// is asked and whatever the partition's order of preference. So a repeated request finds the result of the first one.
/// The key's hash decides, so that the replicas share the work. Each region has a coordinator of its own, so that it
/// can write while it is cut off.
/// </summary>
internal static class IdempotencyCoordinator
{
    /// <summary>Returns the coordinating replica.</summary>
    /// <param name="configuration">
    /// The partition's replicas in one region (<see cref="PartitionConfiguration.Within"/>).
    /// </param>
    /// <param name="key">The user's key.</param>
    public static ReplicaDescriptor Of(PartitionConfiguration configuration, ReadOnlySpan<byte> key)
    {
        string[] nodes = configuration.Coordinators ?? [.. NodesOf(configuration.Members)];
        var node = nodes[(int)(XxHash3.HashToUInt64(key) % (ulong)nodes.Length)];
        return Array.Find(configuration.Members, member => member.Node == node) ?? configuration.Members[0];
    }

    /// <summary>
    /// The list for a partition that moves. Nodes that stay keep their places, because they do not ask the others for
    /// requests that they do not know; newcomers do, and take the places of nodes that leave their region.
    /// </summary>
    /// <param name="before">The configuration before, with the regions of old and new nodes.</param>
    /// <param name="members">The replicas after.</param>
    public static string[] After(PartitionConfiguration before, ReplicaDescriptor[] members)
    {
        return
        [
            .. members
                .GroupBy(member => before.RegionOf(member.Node), StringComparer.Ordinal)
                .SelectMany(region => AfterInRegion(before.Within(region.Key), [.. region])),
        ];
    }

    private static string[] AfterInRegion(PartitionConfiguration before, ReplicaDescriptor[] members)
    {
        string[] places = before.Coordinators ?? [.. NodesOf(before.Members is [] ? members : before.Members)];
        var newcomers = new Queue<string>(NodesOf(members).Except(places, StringComparer.Ordinal));
        return
        [
            .. places.Select(node =>
                Array.Exists(members, member => member.Node == node) ? node
                : newcomers.TryDequeue(out var newcomer) ? newcomer
                : members[0].Node
            ),
        ];
    }

    private static IEnumerable<string> NodesOf(ReplicaDescriptor[] members) =>
        members.Select(member => member.Node).Order(StringComparer.Ordinal);
}
