using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.State;

/// <summary>
/// How much ranges remember about transactions, and for how long. Times are compared with record timestamps, so that
/// all replicas forget at the same record.
/// </summary>
internal static class TransactionMemory
{
    /// <summary>The most prepared transactions of a range.</summary>
    public const int MaxPreparedPerRange = 10_000;

    /// <summary>If the prepared transactions of a range have more bytes than this, it refuses further ones.</summary>
    public const long MaxPreparedBytesPerRange = 256 * 1024 * 1024;

    /// <summary>
    /// The most commits of a range that other participants have not all confirmed. Beyond it the range refuses further
    /// commits over several ranges. This is some seconds of a range's maximum rate, so it is reached only if
    /// participants are unavailable.
    /// </summary>
    public const int MaxUnsettledPerRange = 100_000;

    /// <summary>
    /// The most decisions that a range remembers. If one is removed early, the range refuses to prepare or commit
    /// transactions that began as early as its transaction.
    /// </summary>
    public const int MaxDecisionsPerRange = 524_288;

    /// <summary>
    /// The most bytes of keys and answers in the idempotency records that earlier releases logged without terms.
    /// Beyond it the oldest are removed.
    /// </summary>
    public const int MaxIdempotencyBytesPerRange = 64 * 1024 * 1024;

    /// <summary>
    /// The latest deadline of a transaction, counted from its beginning: the longest duration, the time for its
    /// recovery, and a clock offset.
    /// </summary>
    public static readonly TimeSpan LongestLife =
        TransactionLimits.MaxDuration + TransactionLimits.PrepareTimeout + TimeSpan.FromSeconds(1);
}
