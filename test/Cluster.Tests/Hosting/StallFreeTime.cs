using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>
/// A monotonic clock that stands still while this process does, or while its thread pool gets no work done. Replicas
/// and leaders measure their leases with it, so a busy machine starts no election. A node that a test harms still
/// loses its leases as fast as ever, because the process runs on. All nodes share the clock, so leases stay safe.
/// </summary>
/// <param name="node">Gives the wall clock and the timers.</param>
internal sealed class StallFreeTime(TimeProvider node) : TimeProvider
{
    private static readonly TimeSpan PulseInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>How much of a stall counts: 200 ms. A lease outlasts that, and a lost heartbeat after it.</summary>
    private static readonly long LongestGap = System.TimestampFrequency / 5;

    private static volatile Pulse _last = new(System.GetTimestamp(), Skipped: 0);

    static StallFreeTime() => _ = Task.Run(PulseAsync);

    public static void AddTo(IServiceCollection services) =>
        services.Tap(taps => taps with { ReplicaTime = time => new StallFreeTime(time) });

    public override long GetTimestamp()
    {
        var last = _last;
        return Math.Min(System.GetTimestamp(), last.At + LongestGap) - last.Skipped;
    }

    public override DateTimeOffset GetUtcNow() => node.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        node.CreateTimer(callback, state, dueTime, period);

    private static async Task PulseAsync()
    {
        using var timer = new PeriodicTimer(PulseInterval);
        while (await timer.WaitForNextTickAsync())
        {
            await Task.Yield(); // timers pass the pool's queue, and heartbeats do not
            var now = System.GetTimestamp();
            _last = new(now, _last.Skipped + Math.Max(0, now - _last.At - LongestGap));
        }
    }

    /// <summary>When the process was last seen to run, and how much time has not counted until then.</summary>
    private sealed record Pulse(long At, long Skipped);
}
