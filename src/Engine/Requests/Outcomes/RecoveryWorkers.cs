using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Outcomes;

/// <summary>
/// Recovers the transactions that this node's leaders report, a few at a time. Those that only have to be resolved
/// wait for their participants beside that.
/// </summary>
internal sealed class RecoveryWorkers(
    RecoveryReports reports,
    TransactionRecovery recovery,
    Coordinators coordinators,
    ILogger logger
)
{
    private const int MaxAtOnce = 16;

    private static readonly TimeSpan RecoveryTimeout = TimeSpan.FromSeconds(2);

    /// <param name="onFailure">Called after an unexpected error. The report's leader reports it again.</param>
    /// <param name="stopping">Ends the work.</param>
    public Task RunAsync(Action onFailure, CancellationToken stopping) =>
        Task.WhenAll(Enumerable.Range(0, MaxAtOnce).Select(_ => WorkAsync(onFailure, stopping)));

    private async Task WorkAsync(Action onFailure, CancellationToken stopping)
    {
        while (true)
        {
            var report = await reports.TakeAsync(stopping);
            if (!report.Commit.IsZero)
            {
                _ = FinishAsync(report);
                continue;
            }

            try
            {
                await RecoverAsync(report).WaitAsync(stopping);
            }
            catch (Exception exception)
                when (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
            {
                onFailure();
                TransactionsLog.NotRecovered(logger, exception, report.Transaction);
            }
            finally
            {
                reports.Done(report);
            }
        }
    }

    private async Task RecoverAsync(RecoveryReports.Report report)
    {
        // A coordinator that is cut off, silent or gone cannot finish, so its transaction counts as old at once.
        var prepared = coordinators.IsCutOff(report.Transaction) ? Timestamp.Zero : report.Prepared;
        var decision = await recovery.RecoverAsync(
            report.Transaction,
            report.Participants,
            report.Deadline,
            prepared,
            RecoveryTimeout
        );
        if (decision is null && await coordinators.IsOrphanAsync(report.Transaction))
            decision = await recovery.RecoverAsync(
                report.Transaction,
                report.Participants,
                report.Deadline,
                Timestamp.Zero,
                RecoveryTimeout
            );
        if (decision is { } found)
            TransactionsLog.Recovered(
                logger,
                report.Transaction,
                found.CommitTimestamp.IsZero ? "aborted" : $"committed at {found.CommitTimestamp}"
            );
    }

    /// <summary>
    /// Ends with the confirmations, which may take as long as a participant is away; the queue of resolutions bounds
    /// how many wait. Never fails.
    /// </summary>
    private async Task FinishAsync(RecoveryReports.Report report)
    {
        if (
            await recovery.FinishAsync(
                new Resolution(report.Transaction, report.Commit),
                report.Participants[1..],
                report.Participants[0]
            )
        )
            TransactionsLog.Finished(logger, report.Transaction, report.Commit);
        reports.Done(report);
    }
}
