using GrainDb.Engine.Loops;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Drivers;

/// <summary>Runs the <see cref="RecoveryWorkers"/> while the node runs.</summary>
internal sealed class TransactionRecoveries(
    RecoveryReports reports,
    TransactionRecovery recovery,
    Coordinators coordinators,
    TimeProvider time,
    ILogger<TransactionRecoveries> logger
) : BackgroundLoop(time, logger)
{
    protected override TimeSpan Period => Continuous;

    protected override Task RoundAsync(CancellationToken stopping) =>
        new RecoveryWorkers(reports, recovery, coordinators, Logger).RunAsync(() => CountFailures(1), stopping);
}
