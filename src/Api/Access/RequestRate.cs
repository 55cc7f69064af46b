namespace GrainDb.Api.Access;

/// <summary>
/// A token bucket that holds the requests of one second. Unlike the framework's, it needs no timer and follows a
/// <see cref="TimeProvider"/>.
/// </summary>
internal sealed class RequestRate(long perSecond, TimeProvider time)
{
    private readonly Lock _lock = new();
    private double _used;
    private long _updated = time.GetTimestamp();

    public bool TryTake()
    {
        lock (_lock)
        {
            var now = time.GetTimestamp();
            _used = Math.Max(0, _used - (time.GetElapsedTime(_updated, now).TotalSeconds * perSecond));
            _updated = now;
            if (_used + 1 > perSecond)
                return false;
            _used++;
            return true;
        }
    }
}
