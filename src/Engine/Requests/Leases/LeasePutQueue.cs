using GrainDb.Engine.Time;

namespace GrainDb.Engine.Leases;

/// <summary>
/// Lets the puts of one node that compete for a lease go one after the other. Of those that add keys at once only one
/// can commit, so the attempts of the others would be wasted. Nothing but speed depends on this queue.
/// </summary>
internal sealed class LeasePutQueue(TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<LeaseRows, Task> _last = [];

    /// <summary>Runs the work after all earlier work for this lease, or when the time is up.</summary>
    public async Task<T> RunAsync<T>(
        LeaseRows lease,
        Func<Task<T>> work,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var finished = new TaskCompletionSource();
        Task before;
        lock (_gate)
        {
            before = _last.GetValueOrDefault(lease, Task.CompletedTask);
            _last[lease] = finished.Task;
        }

        try
        {
            await before
                .WaitAsync(budget.Left, time, cancellationToken)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                );
            cancellationToken.ThrowIfCancellationRequested();
            return await work();
        }
        finally
        {
            lock (_gate)
            {
                if (_last.GetValueOrDefault(lease) == finished.Task)
                    _last.Remove(lease);
            }

            finished.SetResult();
        }
    }
}
