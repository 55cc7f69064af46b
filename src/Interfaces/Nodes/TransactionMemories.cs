using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Interfaces.Nodes;

/// <summary>What the ranges that a node leads know of a transaction.</summary>
/// <param name="Commit">The commit timestamp; zero when none of them knows of a commit.</param>
/// <param name="IsAborted">Whether one of them knows that it aborted.</param>
/// <param name="Asked">The ranges that answered. Each had a leader with a valid lease.</param>
[GenerateSerializer, Immutable, Alias("graindb.transaction-memories")]
public sealed record TransactionMemories(
    [property: Id(0)] Timestamp Commit,
    [property: Id(1)] bool IsAborted,
    [property: Id(2)] RangeId[] Asked
)
{
    /// <summary>Whether it is prepared in one of them and will be decided.</summary>
    [Id(3)]
    public bool IsPrepared { get; init; }
}
