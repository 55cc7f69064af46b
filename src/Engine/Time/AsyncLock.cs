namespace GrainDb.Engine.Time;

/// <summary>
/// A lock that callers get in the order of their arrival. Unlike a semaphore it needs no timer or thread of its own, so
/// the simulator can run it. Thread-safe.
/// </summary>
internal sealed class AsyncLock
{
    private Task _last = Task.CompletedTask;

    /// <summary>Ends when all who have entered so far have left.</summary>
    public Task AllLeft => Volatile.Read(ref _last);

    /// <summary>Whether anybody has the lock or waits for it. An assertion cannot ask more: it has no owner.</summary>
    public bool IsTaken => !AllLeft.IsCompleted;

    /// <summary>Waits for the lock, which is held until the result is disposed.</summary>
    public async Task<IDisposable> EnterAsync()
    {
        var stay = new Stay();
        if (Interlocked.Exchange(ref _last, stay.Task) is { IsCompleted: false } before)
        {
            await before;
            await Task.Yield(); // whoever leaves must not wait for the next one
        }

        return stay;
    }

    private sealed class Stay : TaskCompletionSource, IDisposable
    {
        public void Dispose() => TrySetResult();
    }
}
