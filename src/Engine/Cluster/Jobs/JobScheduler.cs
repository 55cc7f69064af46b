using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;

namespace GrainDb.Engine.Jobs;

/// <summary>
/// Runs the steps of one job on one node. It repeats a failed step after a pause, for as long as the job names it. It
/// logs each reason once, because a step may wait for a lost node for days. One caller ticks it.
/// </summary>
internal sealed class JobScheduler(IJob job, INodes nodes, ICatalog catalog, ControlOptions options, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Queue<JobStep> _waiting = new();
    private readonly HashSet<object> _running = [];
    private readonly Dictionary<object, (string Reason, long At, TimeSpan? Pause)> _failed = [];
    private readonly List<Task> _workers = [];
    private int _failures;

    /// <summary>Ends when the steps that were begun have.</summary>
    public Task Idle => Task.WhenAll(_workers);

    /// <summary>Begins the steps that are due, and does not wait for them.</summary>
    /// <returns>How many steps have failed since the last tick.</returns>
    public int Tick(CancellationToken stopping)
    {
        List<JobStep> due = catalog.Current is { } snapshot && IsRunner(snapshot) ? [.. job.Next(snapshot)] : [];
        lock (_gate)
        {
            if (due.Count + _waiting.Count + _failed.Count > 0)
                Queue(due);
            _workers.RemoveAll(worker => worker.IsCompleted);
            for (var free = Math.Min(job.MaxAtOnce - _workers.Count, _waiting.Count); free > 0; free--)
                _workers.Add(WorkAsync(stopping));
        }

        return Interlocked.Exchange(ref _failures, 0);
    }

    private bool IsRunner(CatalogSnapshot snapshot) =>
        job.RunsOn == RunsOn.EachNode || snapshot.FirstLive(nodes.IsUp, nodes.HasLinkedRegions) == nodes.Self;

    /// <summary>A step that still waits keeps its place, so that slow ones do not starve it.</summary>
    private void Queue(List<JobStep> due)
    {
        // A step's own pause also holds if the job omits it for a while, as it may while the failure is cleaned up.
        foreach (var subject in _failed.Keys.Except(due.Select(step => step.Subject)))
        {
            if (_failed[subject].Pause is null || !IsPausing(subject))
                _failed.Remove(subject);
        }

        var places = _waiting.Index().ToDictionary(each => each.Item.Subject, each => each.Index);
        _waiting.Clear();
        foreach (var step in due.Where(MayBegin).OrderBy(step => places.GetValueOrDefault(step.Subject, int.MaxValue)))
            _waiting.Enqueue(step);
    }

    private bool MayBegin(JobStep step) => !_running.Contains(step.Subject) && !IsPausing(step.Subject);

    private bool IsPausing(object subject) =>
        _failed.TryGetValue(subject, out var last)
        && time.GetElapsedTime(last.At) < (last.Pause ?? options.ActionPause);

    private async Task WorkAsync(CancellationToken stopping)
    {
        await Task.Yield(); // out of the gate
        while (Take() is { } step)
        {
            string? reason = null;
            try
            {
                reason = await step.TryRunAsync(stopping);
            }
            finally
            {
                End(step, reason);
            }
        }
    }

    private JobStep? Take()
    {
        lock (_gate)
            return _waiting.TryDequeue(out var step) && _running.Add(step.Subject) ? step : null;
    }

    private void End(JobStep step, string? reason)
    {
        lock (_gate)
        {
            _running.Remove(step.Subject);
            _failed.Remove(step.Subject, out var last);
            if (reason is null)
                return;
            _failed[step.Subject] = (reason, time.GetTimestamp(), step.PauseAfterFailure);
            Interlocked.Increment(ref _failures);
            if (reason != last.Reason)
                step.LogFailure(reason);
        }
    }
}
