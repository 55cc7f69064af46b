using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Decides whether enough replicas have answered. While a partition moves, both the old and the new replicas must reach
/// the level, each set by itself. So a write with either configuration overlaps with a read with the other, until no
/// node uses the old one.
/// </summary>
internal static class Levels
{
    /// <summary>
    /// Returns the replicas that count for a request which a node coordinates: at level local those of its region,
    /// otherwise all.
    /// </summary>
    public static PartitionConfiguration Counted(
        PartitionConfiguration configuration,
        EventualLevel level,
        string node
    ) => level.Kind == EventualLevelKind.Local ? configuration.Within(configuration.RegionOf(node)) : configuration;

    /// <summary>Decides for a write. The configuration is that of <see cref="Counted"/>.</summary>
    public static bool IsMet(PartitionConfiguration configuration, EventualLevel level, Predicate<Guid> counts) =>
        IsMetIn(configuration, configuration.Members, level, counts)
        && (
            !configuration.IsJoint
            || EventualFaults.SingleSet
            || IsMetIn(configuration, configuration.Incoming, level, counts)
        );

    /// <summary>Decides the same for a read.</summary>
    public static bool IsReadMet(PartitionConfiguration configuration, EventualLevel level, Predicate<Guid> counts) =>
        EventualFaults.ReadOneLess
            ? IsMet(configuration.Members, level, counts, less: 1)
            : IsMet(configuration, level, counts);

    private static bool IsMetIn(
        PartitionConfiguration configuration,
        ReplicaDescriptor[] replicas,
        EventualLevel level,
        Predicate<Guid> counts
    ) =>
        level.Kind == EventualLevelKind.Each && !EventualFaults.EachAsQuorum
            ? IsMetInEach(configuration, replicas, level, counts)
            : IsMet(replicas, level, counts, less: 0);

    private static bool IsMetInEach(
        PartitionConfiguration configuration,
        ReplicaDescriptor[] replicas,
        EventualLevel level,
        Predicate<Guid> counts
    ) =>
        replicas
            .GroupBy(replica => configuration.RegionOf(replica.Node), StringComparer.Ordinal)
            .All(region => IsMet([.. region], level, counts, less: 0));

    private static bool IsMet(ReplicaDescriptor[] replicas, EventualLevel level, Predicate<Guid> counts, int less)
    {
        var counted = 0;
        foreach (var replica in replicas)
            counted += counts(replica.Id) ? 1 : 0;
        return counted >= Math.Max(1, level.Needed(replicas.Length) - less);
    }
}
