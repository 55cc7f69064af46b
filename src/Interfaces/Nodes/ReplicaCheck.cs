namespace GrainDb.Interfaces.Nodes;

/// <summary>What a check has found in the replicas of some ranges.</summary>
/// <param name="Ranges">How many ranges it has looked at.</param>
/// <param name="Problems">The replicas that are not known to be sound.</param>
/// <param name="Next">The id of the range with which the check goes on; null after the last one.</param>
public sealed record ReplicaCheck(int Ranges, IReadOnlyList<ReplicaProblem> Problems, long? Next);

/// <summary>A replica that is damaged, or that its node could not check.</summary>
/// <param name="Range">The id of its range.</param>
/// <param name="Node">Its node.</param>
/// <param name="IsDamaged">False if nothing is known about the replica.</param>
/// <param name="Detail">What is wrong with it, or why it was not checked.</param>
[GenerateSerializer, Immutable, Alias("graindb.replica-problem")]
public sealed record ReplicaProblem(
    [property: Id(0)] long Range,
    [property: Id(1)] string Node,
    [property: Id(2)] bool IsDamaged,
    [property: Id(3)] string Detail
);
