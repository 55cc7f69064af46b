using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>What an eventual replica holds.</summary>
/// <param name="Keys">Keys, including deleted ones with a tombstone.</param>
/// <param name="Bytes">Bytes of keys and states.</param>
/// <param name="Conflicted">Keys with more than one sibling.</param>
/// <param name="Mortal">Keys that are deleted or will expire.</param>
/// <param name="Conflicts">Conflicts that ended here.</param>
/// <param name="LastLsn">Last record of its log.</param>
/// <param name="Standing">What it knows of itself.</param>
/// <param name="Root">Root of its tree: equal on replicas that agree.</param>
/// <param name="Status">What its log can do.</param>
/// <param name="StatusReason">Why it is not healthy; null when it is.</param>
internal sealed record EventualReplicaFigures(
    long Keys,
    long Bytes,
    long Conflicted,
    long Mortal,
    long Conflicts,
    Lsn LastLsn,
    ReplicaStanding Standing,
    ulong Root,
    WalStatus Status,
    string? StatusReason
)
{
    /// <summary>
    /// Bytes around each key and its state in memory: three arrays, an entry in a leaf, what is known of the state.
    /// </summary>
    internal const int OverheadPerKey = 200;

    /// <summary>The results of writes with an idempotency key.</summary>
    public IdempotencyFigures Idempotency { get; init; }

    /// <summary>Memory of the states and results, estimated.</summary>
    public long AllocatedBytes => (TableBytes ?? Bytes + (Keys * OverheadPerKey)) + Idempotency.Bytes;

    /// <summary>Memory of the states, of which others may be in runs.</summary>
    internal long? TableBytes { get; init; }
}
