using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>Ticks the <see cref="Supervision"/> while the node runs.</summary>
internal sealed class SupervisorDriver(
    Supervision supervision,
    ControlOptions options,
    TimeProvider time,
    ILogger<Supervision> logger
) : BackgroundLoop(time, logger)
{
    protected override TimeSpan Period => options.TickInterval;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        supervision.Tick(ReportFailure, stopping);
        return Task.CompletedTask;
    }

    protected override void LogFailure(Exception exception) => ReplicaHostLog.RoundFailed(Logger, exception);
}
