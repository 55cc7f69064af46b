using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Grains.Node;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Jobs;

/// <summary>Ticks the <see cref="JobScheduler"/> of one job while the node runs.</summary>
internal sealed class JobDriver<TJob>(
    TJob job,
    INodes nodes,
    ICatalog meta,
    ControlOptions options,
    TimeProvider time,
    ILogger<TJob> logger
) : BackgroundLoop(time, logger)
    where TJob : IJob
{
    private readonly JobScheduler _scheduler = new(job, nodes, meta, options, time);
    private readonly TJob _job = job;

    protected override string Name => typeof(TJob).Name;

    protected override TimeSpan Period => _job.Interval;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        CountFailures(_scheduler.Tick(stopping));
        return Task.CompletedTask;
    }

    protected override Task StoppedAsync() => _scheduler.Idle;
}
