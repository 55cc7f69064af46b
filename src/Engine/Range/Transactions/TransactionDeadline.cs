using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// The deadline of a transaction, after which it can be neither prepared nor decided. It depends only on the
/// transaction's id, and is the same for short and long transactions. So every node can compute how long a decision is
/// possible and how long it is remembered.
/// </summary>
internal static class TransactionDeadline
{
    /// <summary>The time from the beginning to the deadline.</summary>
    public static readonly TimeSpan Span =
        TransactionLimits.MaxDuration + TransactionLimits.PrepareTimeout + HybridLogicalClock.DefaultMaxOffset;

    /// <summary>Returns the deadline.</summary>
    public static Timestamp Of(TransactionId transaction) => transaction.Began.Add(Span);

    /// <summary>
    /// A commit must include a keyspace that could be led after a version of the catalog up to this one. Each keyspace
    /// that was created before the transaction began is such, whichever clock was ahead.
    /// </summary>
    internal static Timestamp ForKeyspaces(TransactionId transaction) =>
        transaction.Began.Add(HybridLogicalClock.DefaultMaxOffset);

    /// <summary>Returns until when the deciding range remembers a commit at least.</summary>
    public static Timestamp RememberedUntil(TransactionId transaction) =>
        Of(transaction).Add(TransactionLimits.RetryWindow);
}
