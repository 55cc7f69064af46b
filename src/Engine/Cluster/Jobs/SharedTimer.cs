namespace GrainDb.Engine.Jobs;

/// <summary>
/// A periodic timer whose ticks fall on multiples of its period, for all timers of the process. So the loops of all its
/// nodes wake the processor together. An idle node costs mostly wakeups. One caller waits at a time.
/// </summary>
internal sealed class SharedTimer : IDisposable
{
    private readonly TimeProvider _time;
    private readonly PeriodicTimer _timer;
    private TimeSpan _period;

    public SharedTimer(TimeSpan period, TimeProvider time)
    {
        (_time, _period) = (time, period);
        _timer = new PeriodicTimer(UntilNext(), time);
    }

    /// <summary>After a change, the next tick falls on a multiple of the new period.</summary>
    public TimeSpan Period
    {
        get => _period;
        set
        {
            if (value == _period)
                return;
            _period = value;
            _timer.Period = UntilNext();
        }
    }

    /// <returns>False after the timer was disposed.</returns>
    public async ValueTask<bool> WaitForNextTickAsync(CancellationToken cancellationToken)
    {
        if (!await _timer.WaitForNextTickAsync(cancellationToken))
            return false;
        _timer.Period = UntilNext(); // each time: else one late tick would shift all that follow
        return true;
    }

    public void Dispose() => _timer.Dispose();

    /// <summary>At least a tenth of the period, so that two ticks do not follow each other at once.</summary>
    private TimeSpan UntilNext()
    {
        var since = TimeSpan.FromTicks(_time.GetElapsedTime(0).Ticks % _period.Ticks);
        return _period - since < _period / 10 ? _period * 2 - since : _period - since;
    }
}
