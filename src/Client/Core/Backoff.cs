namespace GrainDb.Client.Core;

/// <summary>Pauses between failed attempts. They are random, so that many callers do not come back at once.</summary>
internal static class Backoff
{
    private static readonly TimeSpan First = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(1);

    /// <summary>A random time, longer with each failure.</summary>
    /// <param name="failures">Number of earlier failures in a row.</param>
    /// <param name="atMost">A bound below the usual second; null for none.</param>
    /// <param name="random">The simulator's numbers; null for any.</param>
    public static TimeSpan After(int failures, TimeSpan? atMost = null, Random? random = null)
    {
        var longest = Math.Min(First.Ticks << Math.Min(failures, 10), Longest.Ticks);
        longest = Math.Min(longest, atMost?.Ticks ?? longest);
        return TimeSpan.FromTicks((random ?? Random.Shared).NextInt64(longest / 4, longest));
    }
}
