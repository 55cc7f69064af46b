namespace GrainDb.Engine.Time;

/// <summary>
/// All who ask while a round is under way share the next one. So each gets the result of a round that began after the
/// question, and one round runs at a time. Thread-safe.
/// </summary>
internal sealed class SharedRounds<T>(IScheduler scheduler, Func<Task<T>> round)
{
    private readonly Lock _gate = new();
    private Task<T>? _running;
    private Task<T>? _next;

    public Task<T> NextAsync()
    {
        lock (_gate)
        {
            if (_next is not null)
                return _next;

            // Off the caller's scheduler: a round is shared, and must not wait for one grain's other work.
            return _running is { IsCompleted: false }
                ? _next = RunAfter(_running)
                : _running = scheduler.RunAsync(round).Unwrap();
        }
    }

    private Task<T> RunAfter(Task running) =>
        scheduler
            .RunAsync(async () =>
            {
                await running.Quietly();
                lock (_gate)
                    (_running, _next) = (_next, null);
                return await round();
            })
            .Unwrap();
}
