using GrainDb.Engine.Jobs;
using GrainDb.Engine.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Outcomes;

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
