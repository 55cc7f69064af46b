namespace GrainDb.Engine.Time;

/// <summary>The time that a request may take, counted from the creation of this budget.</summary>
/// <param name="time">Source of durations.</param>
/// <param name="timeout">The time for the whole request.</param>
internal readonly struct TimeBudget(TimeProvider time, TimeSpan timeout)
{
    /// <summary>
    /// Bounds of the time that is reserved for the answer of another node. That node counts from the arrival of the
    /// call, so the margin should cover a whole round trip between busy nodes. But it must not eat up a short wait.
    /// </summary>
    private const long LeastMarginTicks = 100 * TimeSpan.TicksPerMillisecond,
        MostMarginTicks = 500 * TimeSpan.TicksPerMillisecond;

    private readonly long _started = time.GetTimestamp();

    /// <summary>The time since the budget was created.</summary>
    public TimeSpan Elapsed => time.GetElapsedTime(_started);

    /// <summary>
    /// The remaining time. Never negative: a wait takes -1 ms as "forever" and throws for smaller values.
    /// </summary>
    public TimeSpan Left => timeout - Elapsed is { Ticks: > 0 } left ? left : TimeSpan.Zero;

    /// <summary>The timeout for a call to another node, so that its answer still arrives in time.</summary>
    public TimeSpan LeftForCallee
    {
        get
        {
            var left = Left.Ticks;
            return new(left - Math.Min(left / 4, Math.Clamp(left / 8, LeastMarginTicks, MostMarginTicks)));
        }
    }

    /// <summary>Whether no time remains.</summary>
    public bool IsOver => Left == TimeSpan.Zero;

    /// <summary>
    /// The condition for a loop that waits for <see cref="Left"/>. Timers count whole milliseconds, so a shorter wait
    /// ends at once, and the loop would spin until <see cref="IsOver"/>. In the simulator that moment never comes.
    /// </summary>
    public bool CanWait => Left.Ticks >= TimeSpan.TicksPerMillisecond;

    /// <summary>Returns the remaining time, but at most <paramref name="patience"/>.</summary>
    public TimeSpan AtMost(TimeSpan patience) => Left is var left && left < patience ? left : patience;

    /// <summary>Waits before the next attempt.</summary>
    /// <returns>False, without waiting, if no time would remain for the attempt.</returns>
    public async ValueTask<bool> TryPauseAsync(TimeSpan pause, CancellationToken cancellationToken = default)
    {
        if (Left <= pause)
            return false;
        await Task.Delay(pause, time, cancellationToken);
        return true;
    }
}
