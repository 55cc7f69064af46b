using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.State;

/// <summary>
/// How much a range remembers, and how much may wait in it. All replicas of a range must have the same. Only tests
/// change it, so that they reach each bound with a few requests.
/// </summary>
internal sealed record RangeCapacity
{
    public static readonly RangeCapacity Default = new();

    public int Decisions { get; init; } = TransactionMemory.MaxDecisionsPerRange;

    public int Commits { get; init; } = TransactionLimits.MaxRememberedCommitsPerRange;

    /// <summary>For first attempts, and as many for repetitions.</summary>
    public int WriteIds { get; init; } = RecentWriteIds.MaxCount;

    public int Prepared { get; init; } = TransactionMemory.MaxPreparedPerRange;

    public long PreparedBytes { get; init; } = TransactionMemory.MaxPreparedBytesPerRange;

    public int Unsettled { get; init; } = TransactionMemory.MaxUnsettledPerRange;

    /// <summary>Requests that wait for the decisions of transactions.</summary>
    public int Waiters { get; init; } = 10_000;

    /// <summary>The newest versions, which change feeds read without a walk over all.</summary>
    public int RecentChanges { get; init; } = RecentVersions.MaxVersions;

    /// <summary>The most rows that a scan reads while it holds the gate, or in one turn of the lane.</summary>
    public int SliceRows { get; init; } = 512;

    /// <summary>The keys that a leader deletes in one step of the deletion of an interval.</summary>
    public int DeletionKeys { get; init; } = TransactionLimits.MaxWrites;

    /// <summary>A step with so many keys is large: feeds remember only its interval, and indexers pass it.</summary>
    public int LargeDeletion { get; init; } = RecentVersions.MaxVersions / 8;

    /// <summary>The intervals without live keys that scans skip.</summary>
    public int EmptyIntervals { get; init; } = Mvcc.EmptyIntervals.DefaultMaxIntervals;

    /// <summary>From so many deleted or expired keys in a row on, their interval is remembered.</summary>
    public int MinDeadKeys { get; init; } = Mvcc.EmptyIntervals.DefaultMinKeys;

    /// <summary>
    /// A factor for the times in which a leader keeps the versions that snapshots may be using: after a transaction's
    /// read, and after its election.
    /// </summary>
    public double ProtectionScale { get; init; } = 1;
}
