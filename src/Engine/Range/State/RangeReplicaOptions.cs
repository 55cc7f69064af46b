using GrainDb.Engine.Memory;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>The identity and the settings of one replica.</summary>
/// <param name="Incarnation">The replica's random identity. It is never reused.</param>
/// <param name="Directory">The replica's own directory.</param>
/// <param name="Wal">The settings of the log.</param>
/// <param name="GroupCommit">The limits of what may wait for a flush.</param>
/// <param name="InitialConfiguration">
/// The voters until the log names others; unknown for a replica that was added to a range later.
/// </param>
internal sealed record RangeReplicaOptions(
    RangeId Range,
    Guid Incarnation,
    string Directory,
    WalOptions Wal,
    GroupCommitOptions GroupCommit,
    RangeConfiguration InitialConfiguration
)
{
    /// <summary>
    /// Whether the replica belongs to a range that is being split off: until it is filled from the replica of the old
    /// range on its node, or by a leader, it has no vote. Only the first opening uses this.
    /// </summary>
    public bool IsUnfilled { get; init; }

    /// <summary>The guard of its node's memory.</summary>
    public MemoryGuard Memory { get; init; } = MemoryGuard.Unlimited;

    /// <summary>The usual size of a checkpoint's blocks. The replica's gate is held while one is made.</summary>
    internal int CheckpointBlockBytes { get; init; } = DefaultCheckpointBlockBytes;

    internal const int DefaultCheckpointBlockBytes = 256 << 10;

    /// <summary>Null if the replica must keep all versions in memory.</summary>
    internal RunStorage? Runs { get; init; }

    internal RangeCapacity Capacity { get; init; } = RangeCapacity.Default;

    /// <summary>Whether opening writes the first hard state, so that its loss shows even beside an empty log.</summary>
    internal bool IsNew { get; init; }

    /// <summary>Whether it has been opened with <see cref="IsNew"/>.</summary>
    internal bool HasHardState { get; init; }

    /// <summary>Null if the log must flush each batch by itself.</summary>
    internal WriteTurns? Turns { get; init; }
}
