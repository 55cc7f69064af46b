namespace GrainDb.Engine.Time;

/// <summary>
/// Keeps a stream of messages below a rate: after each message the sender waits for the rest of its time.
/// </summary>
internal sealed class Throttle(long bytesPerSecond, TimeProvider time)
{
    /// <summary>Shorter waits are added up.</summary>
    private static readonly TimeSpan ShortestWait = TimeSpan.FromMilliseconds(10);

    private TimeSpan _owed;
    private long _passedAt = time.GetTimestamp();

    public async Task PassAsync(long bytes, CancellationToken cancellationToken)
    {
        var wait = _owed + TimeSpan.FromSeconds((double)bytes / bytesPerSecond) - time.GetElapsedTime(_passedAt);
        _owed = wait > TimeSpan.Zero && wait < ShortestWait ? wait : TimeSpan.Zero;
        if (wait >= ShortestWait)
            await Task.Delay(wait, time, cancellationToken);
        _passedAt = time.GetTimestamp();
    }
}
