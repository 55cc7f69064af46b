using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Interfaces.Nodes;

/// <summary>Asks a node to create replicas.</summary>
/// <param name="Incarnation">
/// The node's data directory by the topology row that the planner read. If the directory was replaced since, it may
/// have lost a replica of the same id with its promises. The node then refuses, because it must not create that replica
/// again without them.
/// </param>
/// <param name="Replicas">At most one per range.</param>
[GenerateSerializer, Immutable, Alias("graindb.replica-creation")]
public sealed record ReplicaCreation([property: Id(0)] Guid Incarnation, [property: Id(1)] PlannedReplica[] Replicas)
{
    /// <summary>The node raises its clock above this before it creates the replicas; zero for no bound.</summary>
    [Id(2)]
    public Timestamp After { get; init; }
}

/// <summary>One replica to create.</summary>
/// <param name="Range">Its range.</param>
/// <param name="Replica">Its id.</param>
/// <param name="Initial">
/// The voters until a record of the log names them; <see cref="RangeConfiguration.Unknown"/> for a new replica of an
/// existing range.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.planned-replica")]
public sealed record PlannedReplica(
    [property: Id(0)] RangeId Range,
    [property: Id(1)] Guid Replica,
    [property: Id(2)] RangeConfiguration Initial
)
{
    /// <summary>The conflict policy of an eventual keyspace; null in a strong one.</summary>
    [Id(3)]
    public ConflictPolicy? Conflict { get; init; }

    /// <summary>Whether its range is being split off another one: the replica has no vote until it is filled.</summary>
    [Id(4)]
    public bool IsUnfilled { get; init; }
}
