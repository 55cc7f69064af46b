using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>Failures that several parts of a range's leader return. The request certainly had no effect.</summary>
internal static class RangeFailures
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    public static Failure Invalid(string detail) => Failure.NotApplied(ErrorCode.InvalidRequest, detail);

    public static Failure TooLarge(string detail) => Failure.NotApplied(ErrorCode.TransactionTooLarge, detail);

    /// <summary>A failure after which the same request may succeed one second later.</summary>
    public static Failure TryAgain(ErrorCode code, string detail) =>
        Failure.NotApplied(code, detail) with
        {
            RetryAfter = Pause,
        };

    /// <summary>The snapshot is too old, so its versions may have been collected. Requires the gate.</summary>
    public static Failure TooOld(Timestamp at, VersionStore store) =>
        Failure.NotApplied(ErrorCode.SnapshotTooOld, $"{at} is below the GC threshold {store.GcThreshold}") with
        {
            GcThreshold = store.GcThreshold,
        };
}
