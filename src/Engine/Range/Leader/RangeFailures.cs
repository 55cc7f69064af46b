using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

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

    /// <summary>One object, because leaders are asked several times a second.</summary>
    public static Failure NotBare { get; } = TryAgain(ErrorCode.Unavailable, "the range is in use");

    public static Failure Sealed(RangeId range) =>
        Failure.NotApplied(ErrorCode.RangeMoved, $"range {range} was empty, and gives its keys to the next one");

    /// <summary>The snapshot is too old, so its versions may have been collected. Requires the gate.</summary>
    public static Failure TooOld(Timestamp at, VersionStore store) => TooOld(at, store.GcThreshold);

    public static Failure TooOld(Timestamp at, Timestamp threshold) =>
        Failure.NotApplied(ErrorCode.SnapshotTooOld, $"{at} is below the GC threshold {threshold}") with
        {
            GcThreshold = threshold,
        };
}
