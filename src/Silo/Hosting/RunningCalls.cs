namespace GrainDb.Silo.Hosting;

/// <summary>
/// Counts calls that are under way, and admits no more once it is closed. It takes no lock, because every request and
/// every write passes here.
/// </summary>
internal sealed class RunningCalls
{
    private const int Closed = int.MinValue;

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The number of calls, with the bit <see cref="Closed"/>.</summary>
    private int _state;

    /// <summary>If this returns true, <see cref="Leave"/> must follow.</summary>
    public bool TryEnter()
    {
        if (Interlocked.Increment(ref _state) > 0)
            return true;
        Leave();
        return false;
    }

    public void Leave()
    {
        if (Interlocked.Decrement(ref _state) == Closed)
            _ended.TrySetResult();
    }

    /// <summary>Completes when the last call has left.</summary>
    public Task CloseAsync()
    {
        if (Interlocked.Or(ref _state, Closed) == 0)
            _ended.TrySetResult();
        return _ended.Task;
    }
}
