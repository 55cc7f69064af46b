using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Finds the oldest snapshot that a running transaction may still use, from the recent reads. Garbage collection stays
/// below it. A snapshot counts for at least <see cref="Window"/> after its last read, which is the longest life of a
/// transaction, and for at most twice that time. The owner synchronizes.
/// </summary>
internal sealed class ReadProtection(TimeProvider time, double scale = 1)
{
    public static readonly TimeSpan Window = TransactionMemory.LongestLife;

    private Timestamp? _current;
    private Timestamp? _previous;
    private long _since = time.GetTimestamp();

    /// <summary>The oldest protected snapshot; null if there is none.</summary>
    public Timestamp? Oldest
    {
        get
        {
            RemoveOld();
            return _current is { } current && _previous is { } previous
                ? (current < previous ? current : previous)
                : _current ?? _previous;
        }
    }

    public void Note(Timestamp snapshot)
    {
        RemoveOld();
        if (_current is not { } current || snapshot < current)
            _current = snapshot;
    }

    private void RemoveOld()
    {
        var now = time.GetTimestamp();
        var passed = time.GetElapsedTime(_since, now) / scale;
        if (passed < Window)
            return;
        _previous = passed < 2 * Window ? _current : null;
        _current = null;
        _since = now;
    }
}
