namespace GrainDb.Providers.Rows;

/// <summary>
/// Work that must succeed once before a provider's first call. Callers share an attempt, and the next caller repeats
/// one that has failed.
/// </summary>
internal sealed class Preparation(Func<Task> attempt)
{
    private readonly Lock _gate = new();
    private volatile Task? _attempt;

    public Task WaitAsync(CancellationToken cancellationToken)
    {
        if (_attempt is { IsCompletedSuccessfully: true } done)
            return done;

        lock (_gate)
        {
            // Not on the scheduler of the first grain, which may be gone before the attempt ends.
            if (_attempt is null or { IsFaulted: true } or { IsCanceled: true })
                _attempt = Task.Run(attempt, CancellationToken.None);
            return _attempt.WaitAsync(cancellationToken);
        }
    }
}
