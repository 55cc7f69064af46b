namespace GrainDb.Client.Core.Bulk;

/// <summary>
/// Counts the keys of long work beside it, so that it can tell how far it has come. The work never waits for the count,
/// and does not fail with it.
/// </summary>
/// <param name="count">Counts the keys.</param>
/// <param name="time">Tells for how long the work has lasted.</param>
internal sealed class ExpectedKeys(Func<CancellationToken, Task<long>> count, TimeProvider time) : IAsyncDisposable
{
    /// <summary>Shorter work does not pay for a count.</summary>
    public static readonly TimeSpan CountAfter = TimeSpan.FromSeconds(1);

    private readonly long _began = time.GetTimestamp();
    private readonly CancellationTokenSource _ending = new();
    private Task<long>? _counting;

    /// <returns>
    /// From 0 to 1; null until the keys are counted. Keys that came since then do not take it beyond 1.
    /// </returns>
    public double? ShareOf(long done)
    {
        if (_counting is null && time.GetElapsedTime(_began) >= CountAfter)
            _counting = count(_ending.Token);
        return _counting is { IsCompletedSuccessfully: true, Result: > 0 and var all }
            ? Math.Min(1, (double)done / all)
            : null;
    }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        if (_counting is Task counting)
            await counting.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
            );
        _ending.Dispose();
    }
}
