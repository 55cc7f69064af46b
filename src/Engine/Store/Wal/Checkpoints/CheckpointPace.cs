namespace GrainDb.Engine.Wal;

/// <summary>
/// Limits the rate at which one checkpoint is written. Logs share the disk with it, and requests share the processors.
/// At full speed a checkpoint of some hundred megabytes delays every commit (PostgreSQL spreads its checkpoints for the
/// same reason). After a stall the writer does not catch up in a burst.
/// </summary>
/// <param name="bytesPerSecond">The average limit, above zero. It is read again for each block.</param>
/// <param name="pause">Waits for the given time or less, and returns true if the checkpoint should end.</param>
/// <param name="time">Measures the elapsed time.</param>
internal sealed class CheckpointPace(Func<long> bytesPerSecond, Func<TimeSpan, bool> pause, TimeProvider time)
{
    /// <summary>Shorter pauses are added to the next one.</summary>
    public static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(1);

    /// <summary>A longer pause is split, so that <see cref="Hurry"/> takes effect soon.</summary>
    public static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(100);

    private readonly long _began = time.GetTimestamp();
    private TimeSpan _due;
    private long _bytes;
    private volatile bool _hurries;

    /// <summary>Ends all pauses, because a caller waits for the checkpoint. Thread-safe.</summary>
    public void Hurry() => _hurries = true;

    /// <summary>Reports progress, and waits if the checkpoint is ahead of the limit.</summary>
    /// <param name="bytes">All bytes written so far.</param>
    public void Written(long bytes)
    {
        var passed = time.GetElapsedTime(_began);
        _due = (_due > passed ? _due : passed) + TimeSpan.FromSeconds((double)(bytes - _bytes) / bytesPerSecond());
        _bytes = bytes;
        for (var early = _due - passed; early >= ShortestPause && !_hurries; early = _due - time.GetElapsedTime(_began))
        {
            if (pause(early < LongestPause ? early : LongestPause))
                return;
        }
    }
}
