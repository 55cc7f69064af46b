namespace GrainDb.Providers.Calls;

/// <summary>
/// Waits for the answer of a call that may outlast <c>ResponseTimeout</c>. A repetition would reach a new activation
/// if the handler ends its own, and run the handler again.
/// </summary>
/// <remarks>
/// Orleans fails a call whose silo dies, but says nothing of a message that a broken connection has lost. So a probe
/// follows a call that takes long. It queues behind the handler, and if it comes back first, the call is sent again.
/// The first call still counts then, because a probe can be refused, and a reentrant grain answers it at once. In such
/// a grain <see cref="HandledEvents"/> holds the repetition back.
/// </remarks>
internal static class PatientCall
{
    /// <summary>A message has its time to live in 31 bits of milliseconds, which are almost 25 days.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromDays(20);

    /// <summary>The answer of a probe can overtake that of the call before it.</summary>
    private static readonly TimeSpan Overtaking = TimeSpan.FromSeconds(1);

    /// <param name="send">Sends the call. Its token ends the wait for an answer that is no longer needed.</param>
    /// <param name="probe">Sends a call without an effect to the same target.</param>
    /// <param name="pause">The time before a probe.</param>
    /// <param name="ending">After it, nothing more is sent.</param>
    public static async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> send,
        Func<Task> probe,
        TimeSpan pause,
        CancellationToken ending
    )
    {
        using var abandon = new CancellationTokenSource();
        var answer = send(abandon.Token);
        try
        {
            while (!await EndsWithinAsync(answer, pause))
            {
                ending.ThrowIfCancellationRequested();
                var probed = probe();
                probed.Ignore();
                await Task.WhenAny(answer, probed);
                if (probed.Exception?.InnerException is TimeoutException || await EndsWithinAsync(answer, Overtaking))
                    continue;

                ending.ThrowIfCancellationRequested();
                var again = send(abandon.Token);
                again.Ignore();
                answer.Ignore();

                // Repetitions wait in a reentrant grain whose handler hangs, so they must become rare.
                (answer, pause) = (Task.WhenAny(answer, again).Unwrap(), pause < Longest ? 2 * pause : pause);
            }

            return await answer;
        }
        finally
        {
            answer.Ignore();
            await abandon.CancelAsync();
        }
    }

    private static async Task<bool> EndsWithinAsync(Task call, TimeSpan time)
    {
        await call.WaitAsync(time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return call.IsCompleted;
    }
}
