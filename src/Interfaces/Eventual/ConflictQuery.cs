namespace GrainDb.Interfaces.Eventual;

/// <summary>Asks a node for the resolved conflicts of its replicas of a keyspace, newest first.</summary>
/// <param name="Keyspace">Name of the keyspace.</param>
/// <param name="After">Only conflicts that follow this one in the list; null for all.</param>
/// <param name="Limit">Most entries, at least 1.</param>
/// <param name="MaxBytes">Most bytes of keys and values. The answer has the first entry in any case.</param>
[GenerateSerializer, Immutable, Alias("graindb.conflict-query")]
public sealed record ConflictQuery(
    [property: Id(0)] string Keyspace,
    [property: Id(1)] ConflictPosition? After,
    [property: Id(2)] int Limit,
    [property: Id(3)] int MaxBytes
);

/// <summary>Answer to a <see cref="ConflictQuery"/>.</summary>
/// <param name="Conflicts">Newest first.</param>
/// <param name="IsLast">Whether no other conflict follows.</param>
/// <param name="IsWhole">Whether all of the node's replicas of the keyspace answered.</param>
[GenerateSerializer, Immutable, Alias("graindb.node-conflicts")]
public sealed record NodeConflicts(
    [property: Id(0)] ConflictRecord[] Conflicts,
    [property: Id(1)] bool IsLast,
    [property: Id(2)] bool IsWhole
);
