namespace GrainDb.Engine.Tests.Time;

/// <summary>
/// The clocks of one machine: the monotonic one goes on with <see cref="Advance"/>, the wall clock too, and may be set
/// to anything.
/// </summary>
internal sealed class MachineClocks(DateTimeOffset wall) : TimeProvider
{
    private TimeSpan _elapsed;

    public DateTimeOffset Wall { get; set; } = wall;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override DateTimeOffset GetUtcNow() => Wall;

    public override long GetTimestamp() => _elapsed.Ticks;

    public void Advance(TimeSpan by) => (_elapsed, Wall) = (_elapsed + by, Wall + by);
}
