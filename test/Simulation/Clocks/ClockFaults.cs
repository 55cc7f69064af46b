namespace GrainDb.Simulation.Clocks;

/// <summary>How wrong a machine's clocks are; stays over restarts of its programs.</summary>
internal sealed class ClockFaults
{
    private long _lostEarlier;
    private long _frozenAt;
    private long _frozenFor;
    private long _noticedAt;

    /// <summary>Seconds that the monotonic clock shows in a true second.</summary>
    public double Rate { get; set; } = 1;

    /// <summary>What the wall clock is ahead.</summary>
    public TimeSpan WallOffset { get; set; }

    /// <summary>What the database's time is ahead of the wall clock, after all clocks were set back.</summary>
    public TimeSpan Lead { get; set; }

    /// <summary>Stops all clocks of the machine for a while. An earlier freeze must have ended.</summary>
    /// <param name="now">The world's time.</param>
    /// <param name="duration">How long they stand still.</param>
    /// <param name="noticedAfter">When the node has set its time by the others again, counted from the end.</param>
    public void Freeze(long now, TimeSpan duration, TimeSpan noticedAfter) =>
        (_lostEarlier, _frozenAt, _frozenFor, _noticedAt) = (
            LostUntil(now),
            now,
            duration.Ticks,
            now + (duration + noticedAfter).Ticks
        );

    /// <summary>The ticks that the monotonic clock has missed in all freezes.</summary>
    public long LostUntil(long now) => _lostEarlier + Math.Min(now - _frozenAt, _frozenFor);

    /// <summary>What the wall clock and the database's time are behind because of the last freeze.</summary>
    public TimeSpan BehindAt(long now) => TimeSpan.FromTicks(now < _noticedAt ? LostUntil(now) - _lostEarlier : 0);
}
