namespace GrainDb.Testing;

/// <summary>
/// The clocks of a machine whose wall clock is wrong by as much as a test says. Timers and the monotonic clock are
/// right.
/// </summary>
internal sealed class WallClock : TimeProvider
{
    private long _aheadTicks;

    public TimeSpan Ahead
    {
        get => new(Volatile.Read(ref _aheadTicks));
        set => Volatile.Write(ref _aheadTicks, value.Ticks);
    }

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Ahead;
}
