namespace GrainDb.Engine.Eventual;

/// <summary>
/// Keeps a stream of messages below a rate: after each message the sender waits as long as it may take.
/// </summary>
internal sealed class Throttle(int bytesPerSecond, TimeProvider time)
{
    /// <summary>Shorter waits are added up.</summary>
    private static readonly TimeSpan ShortestWait = TimeSpan.FromMilliseconds(10);

    private TimeSpan _owed;

    public async Task PassAsync(long bytes, CancellationToken cancellationToken)
    {
        _owed += TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
        if (_owed < ShortestWait)
            return;
        var wait = _owed;
        _owed = TimeSpan.Zero;
        await Task.Delay(wait, time, cancellationToken);
    }
}
