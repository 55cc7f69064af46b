using GrainDb.Engine.State;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Control;

/// <summary>
/// Judges by the reports of nodes whether the steps after a seal or a split can succeed, because neither record can be
/// taken back. The reports may be outdated, so no safety rule may depend on this. Pure.
/// </summary>
internal static class StepReadiness
{
    /// <summary>The nodes of the catalog's voters whose disks are full.</summary>
    public static string[] FindFull(RangeDescriptor catalog, IReadOnlyDictionary<string, NodeFacts> facts) =>
        [.. catalog.Nodes.Where(node => facts[node].IsDiskFull && !MergingFaults.IgnoreFullCatalog)];

    /// <summary>
    /// Whether full disks leave the catalog without a majority that takes all writes. A split needs no more than that:
    /// unlike a merge, it may be urgent.
    /// </summary>
    public static bool LacksRoom(RangeDescriptor catalog, IReadOnlyDictionary<string, NodeFacts> facts) =>
        FindFull(catalog, facts) is [_, ..]
        && catalog.Replicas.Count(voter => TakesWrites(catalog.Id, voter, facts[voter.Node])) * 2
            <= catalog.Replicas.Length;

    /// <summary>Whether all voters and readers of a range exist, are sound, and have room.</summary>
    public static bool AllTakeWrites(RangeDescriptor range, IReadOnlyDictionary<string, NodeFacts> facts) =>
        range.AllReplicas.All(replica => TakesWrites(range.Id, replica, facts[replica.Node]));

    private static bool TakesWrites(RangeId range, ReplicaDescriptor replica, NodeFacts node) =>
        !node.IsDiskFull
        && node.Replicas?.GetValueOrDefault(range) is { State: ReplicaState.Member or ReplicaState.Idle } report
        && report.Replica == replica.Id;
}
