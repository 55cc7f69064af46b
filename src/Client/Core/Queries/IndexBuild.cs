using GrainDb.Client.Core.Bulk;

namespace GrainDb.Client.Core.Queries;

/// <summary>Waits for the build of an index, which can take much longer than any request may.</summary>
internal static class IndexBuild
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20),
        LongestPause = TimeSpan.FromMilliseconds(500);

    /// <param name="ask">Returns the keys that the build has passed; null once the index is ready.</param>
    /// <param name="report">Null if nobody wants to know how far the build is.</param>
    /// <param name="time">Source of the pauses.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    public static async Task WaitAsync(
        Func<Task<long?>> ask,
        BuildReport? report,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        await using var expected = report is null ? null : new ExpectedKeys(report.CountKeys, time);
        for (var pause = FirstPause; await ask() is { } passed; )
        {
            // Nodes before 0.7.0 do not tell how many keys they have passed.
            if (passed > 0 && expected?.ShareOf(passed) is { } share and < 1)
                report!.Progress(share);
            await Task.Delay(pause, time, cancellationToken);
            pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
        }

        report?.Progress(1);
    }
}

/// <param name="Progress">Gets the share of the keys that the build has passed, and 1 when the index is ready.</param>
/// <param name="CountKeys">Counts all keys with the index's prefix.</param>
internal sealed record BuildReport(Action<double> Progress, Func<CancellationToken, Task<long>> CountKeys);
