using System.Runtime.InteropServices;

namespace GrainDb.Grains.Node;

/// <summary>
/// The system's clocks, with a monotonic one that goes on while the machine is suspended. On Linux, .NET reads
/// <c>CLOCK_MONOTONIC</c>, which stands still then. A leader that wakes would trust a lease that has long ended, and
/// the node would draw old timestamps. <c>CLOCK_BOOTTIME</c> is the same clock plus the time of all suspensions
/// (clock_gettime(2)). Timers are the system's, so they are late after a suspension. That is safe for the node, but
/// the holder of a client's lease learns of its loss late (docs/leases.md).
/// </summary>
internal sealed class BootClock : TimeProvider
{
    private const int ClockBootTime = 7;
    private const long NanosecondsPerSecond = 1_000_000_000;

    private BootClock() { }

    /// <summary>This clock on Linux, and <see cref="TimeProvider.System"/> where there is no such clock.</summary>
    public static TimeProvider OrSystem { get; } =
        OperatingSystem.IsLinux() && GetTime(ClockBootTime, out _) == 0 ? new BootClock() : System;

    public override long TimestampFrequency => NanosecondsPerSecond;

    public override long GetTimestamp()
    {
        _ = GetTime(ClockBootTime, out var time); // it fails only for an unknown clock
        return (time.Seconds * NanosecondsPerSecond) + time.Nanoseconds;
    }

    // Every read of a key comes here. The call neither blocks nor calls back, so it needs no transition of the thread.
    [DllImport("libc", EntryPoint = "clock_gettime"), SuppressGCTransition]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int GetTime(int clock, out TimeSpec time);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct TimeSpec(nint Seconds, nint Nanoseconds);
}
