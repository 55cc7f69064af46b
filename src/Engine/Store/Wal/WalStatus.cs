using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>The state of a log.</summary>
internal enum WalStatus
{
    /// <summary>The log accepts appends.</summary>
    Healthy,

    /// <summary>The disk was full at the last append, and nothing was written. The next append tries again.</summary>
    DiskFull,

    /// <summary>
    /// A write or sync failed. This is final: the replica acknowledges nothing more and must be restored.
    /// </summary>
    Broken,
}

/// <summary>What <see cref="WriteAheadLog.Open"/> found and repaired.</summary>
/// <param name="Created">The log was created.</param>
/// <param name="Segments">Number of segments.</param>
/// <param name="Records">Number of records.</param>
/// <param name="TornBytes">
/// Bytes after the last sound batch that were removed, as an append leaves them that a crash interrupts. Normally 0.
/// </param>
/// <param name="TornFile">The file from which they were removed; otherwise null.</param>
/// <param name="TornOffset">The offset from which on they were removed.</param>
/// <param name="CheckpointLsn">The newest checkpoint with a valid header and footer; zero if there is none.</param>
/// <param name="ClosedCleanly">Whether the log was closed normally.</param>
internal sealed record WalRecovery(
    bool Created,
    int Segments,
    long Records,
    long TornBytes,
    string? TornFile,
    long TornOffset,
    Lsn CheckpointLsn,
    bool ClosedCleanly
);

/// <summary>Counters since the log was opened.</summary>
/// <param name="Batches">Appends.</param>
/// <param name="Records">Appended records.</param>
/// <param name="Bytes">Written bytes, including headers.</param>
/// <param name="Syncs">Syncs of the log's data: one for each append, close mark and seal.</param>
/// <param name="Rotations">New segments.</param>
/// <param name="RecycledSegments">Segments deleted by prefix truncations.</param>
/// <param name="Checkpoints">Committed checkpoints.</param>
internal readonly record struct WalCounters(
    long Batches,
    long Records,
    long Bytes,
    long Syncs,
    long Rotations,
    long RecycledSegments,
    long Checkpoints
);
