namespace GrainDb.Engine.Runs;

/// <summary>
/// Gives each file of a run one moment in every interval of the wall clock. So the scrub is spread evenly, and needs no
/// state that must survive a restart.
/// </summary>
internal static class ScrubSchedule
{
    /// <summary>Whether a file's moment lies after one time and not after another.</summary>
    public static bool IsDue(RunFile file, TimeSpan interval, DateTimeOffset after, DateTimeOffset upTo)
    {
        var offset = (interval * ((double)file.Root.Crc / uint.MaxValue)).Ticks;
        return (upTo.UtcTicks - offset) / interval.Ticks > (after.UtcTicks - offset) / interval.Ticks;
    }
}
