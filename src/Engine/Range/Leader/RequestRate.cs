namespace GrainDb.Engine.Ranges;

/// <summary>
/// The average requests per second over the last one to two periods of <see cref="Window"/>, and a sample of their
/// keys. The owner synchronizes.
/// </summary>
internal sealed class RequestRate(TimeProvider time)
{
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    private long _windowStart = time.GetTimestamp();
    private long _current;
    private long _previous;
    private KeySamples _keys = new();
    private KeySamples _previousKeys = new();

    /// <summary>When the last request came, as a timestamp of the time provider.</summary>
    public long LastRequest { get; private set; } = time.GetTimestamp();

    public void Count()
    {
        _current++;
        LastRequest = time.GetTimestamp();
        if (time.GetElapsedTime(_windowStart, LastRequest) >= Window)
            NextWindow(LastRequest);
    }

    public void Count(ReadOnlyMemory<byte> key)
    {
        Count();
        _keys.Note(key.Span);
    }

    /// <summary>Returns what the keys of the last complete period say; null if there were too few requests.</summary>
    public RangeHeat? Heat() => _previousKeys.Read();

    public double PerSecond()
    {
        var now = time.GetTimestamp();
        if (time.GetElapsedTime(_windowStart, now) >= Window)
            NextWindow(now);
        var elapsed = time.GetElapsedTime(_windowStart, now) + Window;
        return (_current + _previous) / elapsed.TotalSeconds;
    }

    private void NextWindow(long now)
    {
        var stale = time.GetElapsedTime(_windowStart, now) >= 2 * Window;
        _previous = stale ? 0 : _current;
        _current = 0;
        (_keys, _previousKeys) = (_previousKeys, _keys);
        _keys.Clear();
        if (stale)
            _previousKeys.Clear();
        _windowStart = now;
    }
}
