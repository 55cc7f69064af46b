using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// After others have taken the room of a merge that fitted, a replica asks for a multiple of what it needs. Otherwise
/// nodes that share a disk would fill it together, and fail, again and again. Thread-safe.
/// </summary>
internal sealed class RoomContention
{
    private const int LargestFactor = 8;

    /// <summary>It tries again with less when its threshold has risen by so much.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    private volatile Failures? _failures;

    private sealed record Failures(int Factor, Timestamp Until);

    public int FactorAt(Timestamp threshold) => _failures is { } last && threshold < last.Until ? last.Factor : 1;

    public void NoteFailure(Timestamp threshold) =>
        _failures = new(Math.Min(2 * FactorAt(threshold), LargestFactor), threshold.Add(Pause));

    public void NoteSuccess() => _failures = null;
}
