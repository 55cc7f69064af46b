using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// What a range must refuse for the keys that it has taken from empty ranges, because it lacks their past and what
/// they remembered. Its other keys are not concerned. Pure.
/// </summary>
internal static class TakenKeys
{
    /// <summary>The GC threshold that holds for the keys from one on, beside the range's own; or zero.</summary>
    public static Timestamp ThresholdOf(RangeDescriptor range, ReadOnlySpan<byte> lowest) =>
        range.Growth is { } growth && growth.Covers(lowest) && !MergingFaults.ForgetThreshold
            ? growth.EmptyFrom
            : Timestamp.Zero;

    /// <summary>Returns why the keys from one on cannot be read at a timestamp; null if they can.</summary>
    public static Failure? CheckPast(RangeDescriptor range, ReadOnlySpan<byte> lowest, Timestamp at) =>
        ThresholdOf(range, lowest) is var threshold && at < threshold ? RangeFailures.TooOld(at, threshold) : null;

    /// <summary>The same for the keys and intervals of a transaction.</summary>
    public static Failure? CheckPast(
        RangeDescriptor range,
        IEnumerable<ReadOnlyMemory<byte>> keys,
        RoutingInterval[] intervals,
        Timestamp at
    ) =>
        keys.Concat(intervals.Select(interval => (ReadOnlyMemory<byte>)interval.Start))
            .Select(key => CheckPast(range, key.Span, at))
            .FirstOrDefault(failure => failure is not null);

    /// <summary>Whether a sealed range may have aborted or fenced a transaction with these writes.</summary>
    public static bool MayBeAborted(RangeGrowth growth, TransactionId transaction, IEnumerable<KeyWrite> writes) =>
        transaction.Began <= growth.SealedAt && Has(growth, writes) && !MergingFaults.AdmitOldTransactions;

    /// <summary>Whether a sealed range may have logged an earlier attempt of a write, and forgotten its id.</summary>
    public static bool MayBeForgotten(RangeGrowth growth, RangeWrite write) =>
        write.IsRepetition
        && write.Id.Issued.Add(RecentWriteIds.Retention) < growth.SealedAt
        && Has(growth, write.Writes)
        && !MergingFaults.AdmitOldWrites;

    private static bool Has(RangeGrowth growth, IEnumerable<KeyWrite> writes) =>
        writes.Any(write => growth.Covers(write.Key.Span));
}
