namespace GrainDb.Client.Core.Queries;

internal static class IndexBuild
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20),
        LongestPause = TimeSpan.FromMilliseconds(500);

    /// <summary>Asks until an index is ready. A build can take much longer than any request may.</summary>
    public static async Task WaitAsync(Func<Task<bool>> isReady, TimeProvider time, CancellationToken cancellationToken)
    {
        for (var pause = FirstPause; !await isReady(); pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
            await Task.Delay(pause, time, cancellationToken);
    }
}
