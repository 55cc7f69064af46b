namespace GrainDb.Engine.Time;

/// <summary>The pauses between attempts: each is longer than the one before, up to a bound.</summary>
/// <param name="First">The pause after the first attempt.</param>
/// <param name="Longest">The longest pause.</param>
/// <param name="Factor">The ratio of each pause to the one before, at least 1.</param>
internal readonly record struct Backoff(TimeSpan First, TimeSpan Longest, double Factor = 2)
{
    /// <summary>Returns the pause after a number of failed attempts.</summary>
    /// <param name="failed">The number of failed attempts, at least 1.</param>
    public TimeSpan After(int failed) =>
        TimeSpan.FromMilliseconds(
            Math.Min(First.TotalMilliseconds * Math.Pow(Factor, Math.Min(failed - 1, 64)), Longest.TotalMilliseconds)
        );

    /// <summary>
    /// Returns the pause, shortened by a random part of up to a half, so that callers that failed together do not retry
    /// together.
    /// </summary>
    /// <param name="failed">The number of failed attempts, at least 1.</param>
    /// <param name="random">A random number in [0, 1).</param>
    public TimeSpan After(int failed, double random) => After(failed) * (0.5 + (random / 2));
}
