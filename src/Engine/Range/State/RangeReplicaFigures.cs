using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>The figures of a replica at one moment.</summary>
/// <param name="LastLsn">The last durable record.</param>
/// <param name="Keys">Keys with at least one version in memory.</param>
/// <param name="Versions">Versions in memory.</param>
/// <param name="PayloadBytes">Bytes of the keys and values of these versions.</param>
/// <param name="AllocatedBytes">Bytes of memory that they and the idempotency records take.</param>
/// <param name="GcThreshold">The oldest readable timestamp.</param>
/// <param name="Status">The state of the log.</param>
/// <param name="StatusDetail">What is wrong with the log; null if nothing is.</param>
internal readonly record struct RangeReplicaFigures(
    Lsn LastLsn,
    long Keys,
    long Versions,
    long PayloadBytes,
    long AllocatedBytes,
    Timestamp GcThreshold,
    WalStatus Status,
    string? StatusDetail
)
{
    /// <summary>The idempotency records.</summary>
    public IdempotencyFigures Idempotency { get; init; }

    /// <summary>
    /// The size by which the range is split. A split halves keys and values, and all records may stay with one key. So
    /// they count only up to as much again, or such a range would be split until that key is alone.
    /// </summary>
    public long BytesForSplit => PayloadBytes + Math.Min(Idempotency.Bytes, PayloadBytes);
}
