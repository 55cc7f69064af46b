using GrainDb.Engine.Memory;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Eventual;

/// <summary>What one replica of an eventual partition is and how it keeps its log.</summary>
/// <param name="Incarnation">
/// Its identity, and the actor of its dots: drawn when it is created, and never used again, not even after its disk was
/// lost.
/// </param>
/// <param name="Directory">Its own directory.</param>
/// <param name="Policy">The keyspace's.</param>
/// <param name="Beginning">Its standing when it is created.</param>
/// <param name="Wal">Log settings.</param>
/// <param name="GroupCommit">Bounds of what may wait for a flush.</param>
internal sealed record EventualReplicaOptions(
    RangeId Partition,
    Guid Incarnation,
    string Directory,
    ConflictPolicy Policy,
    ReplicaStanding Beginning,
    WalOptions Wal,
    GroupCommitOptions GroupCommit
)
{
    /// <summary>What the replica promises for idempotency keys.</summary>
    public IdempotencyBounds Idempotency { get; init; } = IdempotencyBounds.Default;

    /// <summary>The guard of its node's memory.</summary>
    public MemoryGuard Memory { get; init; } = MemoryGuard.Unlimited;

    /// <summary>Whether its log may have lost acknowledged records. Then its last actor must be new.</summary>
    internal bool HasForgotten { get; init; }

    /// <summary>One for each such loss, because the LSNs of lost records are used again.</summary>
    internal IReadOnlyList<Guid> LaterActors { get; init; } = [];

    /// <summary>The actor of its new dots.</summary>
    internal Guid Actor => LaterActors is [.., var last] && !EventualFaults.KeepActor ? last : Incarnation;

    /// <summary>Null if the replica must keep all states in memory.</summary>
    internal RunStorage? Runs { get; init; }

    /// <summary>Null if the log must flush each batch by itself.</summary>
    internal WriteTurns? Turns { get; init; }
}
