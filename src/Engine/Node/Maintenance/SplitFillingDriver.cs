using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Splits;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Starts <see cref="SplitFilling"/> as soon as a replica has applied a split. Requests wait for it, so no tick may.
/// </summary>
internal sealed class SplitFillingDriver(
    ReplicaHost host,
    SplitFilling filling,
    IScheduler scheduler,
    TimeProvider time,
    ILogger<SplitFilling> logger
) : BackgroundLoop(time, logger)
{
    private readonly Dictionary<RangeId, Task> _running = [];

    protected override TimeSpan Period => Continuous;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        var range = await host.Splits.ReadAsync(stopping);
        // One after the other: the replica may just have been opened again.
        var before = _running.GetValueOrDefault(range) ?? Task.CompletedTask;
        _running[range] = scheduler
            .RunAsync(async () =>
            {
                await before.Quietly();
                await filling.FinishSplitsAsync(range, () => CountFailures(1), stopping);
            })
            .Unwrap();
        foreach (var ended in _running.Where(task => task.Value.IsCompleted).Select(task => task.Key).ToList())
            _running.Remove(ended);
    }
}
