namespace GrainDb.Silo.Clustering;

/// <summary>
/// Repeats an attempt at a fixed pace, without waiting for the earlier ones. TCP doubles its pauses while a link is
/// down, so an attempt that began then notices the link's return seconds late. A new attempt notices it at once.
/// </summary>
internal static class OverlappingAttempts
{
    public static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(250);

    /// <summary>After this time an attempt is cancelled. Enough for a slow link and a busy machine.</summary>
    public static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Returns when an attempt has returned true. An exception of an attempt ends all, unless its time was up.
    /// </summary>
    public static async Task UntilAsync(
        Func<CancellationToken, Task<bool>> attempt,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            do _ = RunAsync(over.Token);
            while (
                await Task.WhenAny(done.Task, Task.Delay(Pace, time, over.Token)) != done.Task
                && !cancellationToken.IsCancellationRequested
            );
            await done.Task.WaitAsync(cancellationToken);
        }
        finally
        {
            await over.CancelAsync();
        }

        async Task RunAsync(CancellationToken allOver)
        {
            using var timeout = new CancellationTokenSource(AttemptTimeout, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(allOver, timeout.Token);
            try
            {
                if (await attempt(either.Token))
                    done.TrySetResult();
            }
            catch (OperationCanceledException) when (either.IsCancellationRequested)
            {
                // A later attempt is under way, or none is needed.
            }
            catch (Exception exception)
            {
                done.TrySetException(exception);
            }
        }
    }
}
