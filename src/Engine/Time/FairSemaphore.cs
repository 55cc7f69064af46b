namespace GrainDb.Engine.Time;

/// <summary>
/// Lets some callers in at a time, in the order of their arrival. Unlike <see cref="SemaphoreSlim"/> it wakes no waiter
/// through the thread pool, so the simulator can run it. Thread-safe.
/// </summary>
internal sealed class FairSemaphore(int count, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<TaskCompletionSource> _waiters = [];
    private int _free = count;

    /// <summary>Waits for a permit. After true the caller must <see cref="Leave"/>.</summary>
    public Task<bool> TryEnterAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        timeout <= TimeSpan.Zero ? Task.FromResult(false) : WaitAsync(timeout, cancellationToken);

    /// <summary>Waits for a permit without a time limit. The caller must then <see cref="Leave"/>.</summary>
    public Task EnterAsync(CancellationToken cancellationToken) =>
        cancellationToken.IsCancellationRequested
            ? Task.FromCanceled(cancellationToken)
            : WaitAsync(Timeout.InfiniteTimeSpan, cancellationToken);

    private async Task<bool> WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        LinkedListNode<TaskCompletionSource> waiter;
        lock (_gate)
        {
            if (_free > 0)
            {
                _free--;
                return true;
            }

            waiter = _waiters.AddLast(new TaskCompletionSource());
        }

        await waiter.Value.Task.WaitAsync(timeout, time, cancellationToken).Quietly();
        await Task.Yield(); // whoever leaves must not wait for the next one
        lock (_gate)
        {
            if (waiter.List is null)
                return true;
            _waiters.Remove(waiter);
        }

        cancellationToken.ThrowIfCancellationRequested();
        return false;
    }

    public void Leave()
    {
        TaskCompletionSource? next;
        lock (_gate)
        {
            next = _waiters.First?.Value;
            if (next is null)
                _free++;
            else
                _waiters.RemoveFirst();
        }

        next?.SetResult();
    }
}
