using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Memory;

/// <summary>
/// A replica in memory that keeps its state in a log and checkpoints, whichever family it belongs to.
/// </summary>
internal interface ILoggedReplica
{
    /// <summary>Why its log takes nothing any more; null when it does.</summary>
    string? BrokenReason { get; }

    /// <summary>Whether it broke because memory ran out. Its files are sound then.</summary>
    bool IsOutOfMemory => false;

    /// <summary>Whether it broke because a call on a file failed. That proves no damage.</summary>
    internal bool HasDiskFailed => false;

    /// <summary>Whether the log has records that the last checkpoint lacks.</summary>
    bool HasChanges { get; }

    /// <summary>Bytes that went into the log since it was opened.</summary>
    long LoggedBytes { get; }

    /// <summary>Its keys, unless it still loads them, and about how many bytes a new replica needs of it.</summary>
    (long? Keys, long Bytes) Size { get; }

    /// <summary>Memory that it takes.</summary>
    long AllocatedBytes { get; }

    /// <summary>Whether the log has grown, or the state has shrunk, so far that a checkpoint is due.</summary>
    bool ShouldCheckpoint();

    /// <summary>Writes a checkpoint. Blocks.</summary>
    /// <param name="pace">How fast; null for as fast as it goes.</param>
    /// <param name="cancellationToken">Ends it; the log still has everything.</param>
    /// <returns>The last record that is in it; null when none was written.</returns>
    Lsn? Checkpoint(CheckpointPace? pace, CancellationToken cancellationToken);
}
