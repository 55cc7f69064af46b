using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>
/// A split that a replica has applied. The versions of the new range are still in this replica's state. They stay
/// there, and unchanged, until the new range is led: only from them can a replica of the new range on this node be
/// filled. Nothing is collected meanwhile: the new range's records may be below the thresholds that the old one reaches
/// later.
/// </summary>
internal sealed class RangeSplit
{
    internal RangeSplit(
        in WalRecord record,
        SplitCodec.Head head,
        Timestamp gcThreshold,
        TransactionStateCapture transactions
    ) =>
        (Lsn, Epoch, Timestamp, Head, GcThreshold, Transactions) = (
            record.Lsn,
            record.Epoch,
            record.Timestamp,
            head,
            gcThreshold,
            transactions
        );

    /// <summary>The record's position. The new range's log continues after it.</summary>
    public Lsn Lsn { get; }

    /// <summary>The record's epoch.</summary>
    public Epoch Epoch { get; }

    /// <summary>Above everything that was written or read in the new range's keys before.</summary>
    public Timestamp Timestamp { get; }

    /// <summary>What the record decides.</summary>
    public SplitCodec.Head Head { get; }

    /// <summary>Where the range ended before; null if it was never split.</summary>
    internal RangeBound? BoundBefore { get; init; }

    /// <summary>The range's GC threshold at that moment, with which the new range begins.</summary>
    internal Timestamp GcThreshold { get; }

    /// <summary>
    /// What the range remembered about transactions at that moment, as far as the new range needs it too.
    /// </summary>
    internal TransactionStateCapture Transactions { get; }
}
