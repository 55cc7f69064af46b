namespace GrainDb.Engine.Runs;

/// <summary>
/// Runs the reads that wait for the disk, a limited number at a time and in order of arrival. Thread-safe.
/// </summary>
/// <param name="schedule">Runs work later, on a thread that may wait.</param>
/// <param name="maxRunning">How many run at a time.</param>
internal sealed class FetchQueue(Action<Action> schedule, int maxRunning)
{
    private readonly Queue<Action> _waiting = new();
    private int _running;

    public Task<T> RunAsync<T>(Func<T> read)
    {
        var done = new TaskCompletionSource<T>();
        Action work = () => Run(read, done);
        lock (_waiting)
        {
            if (_running == maxRunning)
            {
                _waiting.Enqueue(work);
                return done.Task;
            }

            _running++;
        }

        schedule(work);
        return done.Task;
    }

    /// <summary>The caller goes on in this thread, so its place is given up first.</summary>
    private void Run<T>(Func<T> read, TaskCompletionSource<T> done)
    {
        T result;
        try
        {
            try
            {
                result = read();
            }
            finally
            {
                StartNext();
            }
        }
        catch (Exception exception)
        {
            done.SetException(exception);
            return;
        }

        done.SetResult(result);
    }

    private void StartNext()
    {
        Action? next;
        lock (_waiting)
            _running -= _waiting.TryDequeue(out next) ? 0 : 1;
        if (next is not null)
            schedule(next);
    }
}
