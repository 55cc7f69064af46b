namespace GrainDb.Client.Core;

/// <summary>Durations as the API takes them, in whole milliseconds.</summary>
internal static class Durations
{
    public static string Format(TimeSpan duration) => $"{Milliseconds(duration)}ms";

    public static long Milliseconds(TimeSpan duration) => (long)Math.Ceiling(duration.TotalMilliseconds);
}
