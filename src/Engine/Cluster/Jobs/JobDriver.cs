using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs;

/// <summary>Ticks the <see cref="JobScheduler"/> of one job while the node runs.</summary>
internal sealed class JobDriver(
    IJob job,
    INodes nodes,
    ICatalog catalog,
    ControlOptions options,
    TimeProvider time,
    ILoggerFactory logs
) : BackgroundLoop(time, logs.CreateLogger(job.GetType()))
{
    private readonly JobScheduler _scheduler = new(job, nodes, catalog, options, time);
    private readonly IJob _job = job;

    public override string Name => _job.GetType().Name;

    protected override TimeSpan Period => _job.Interval;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        CountFailures(_scheduler.Tick(stopping));
        return Task.CompletedTask;
    }

    protected override Task StoppedAsync() => _scheduler.Idle;
}
