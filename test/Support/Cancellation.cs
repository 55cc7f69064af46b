namespace GrainDb.Support;

public static class Cancellation
{
    /// <summary>Waits until a token is cancelled.</summary>
    /// <exception cref="TimeoutException">That did not happen within <see cref="Hanging.Limit"/>.</exception>
    public static async Task OfAsync(CancellationToken token)
    {
        await Task.Delay(Hanging.Limit, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!token.IsCancellationRequested)
            throw new TimeoutException("the token was not cancelled");
    }
}
