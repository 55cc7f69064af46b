using GrainDb.Client;

namespace GrainDb.Worker;

/// <summary>
/// Writes numbered reports. Of all workers, only the holder of the lock does, so no number is used twice.
/// </summary>
internal sealed partial class ReportWriter(GrainDbClient db, IConfiguration settings, ILogger<ReportWriter> logger)
    : BackgroundService
{
    private const string LatestReport = "worker/report";

    private readonly Keyspace<Report> _reports = db.Keyspace<Report>("default");

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var lease = settings.GetValue<TimeSpan>("Lease");
        var reportLock = new FencedLock(db, "reports", lease);
        using var timer = new PeriodicTimer(lease / 5);
        do
        {
            try
            {
                if (await reportLock.TryAcquireAsync(stoppingToken) is { } fence)
                    await WriteAsync(reportLock, fence, timer, stoppingToken);
            }
            catch (GrainDbException exception)
            {
                LogFailed(exception.Message);
            }
        } while (await timer.WaitForNextTickAsync(stoppingToken));
    }

    private async Task WriteAsync(
        FencedLock reportLock,
        long fence,
        PeriodicTimer timer,
        CancellationToken stoppingToken
    )
    {
        try
        {
            // The holder can count in memory, because no other worker writes.
            var number = (await _reports.GetAsync(LatestReport, stoppingToken))?.Value.Number ?? 0;
            while (
                await reportLock.TryCommitAsync(
                    fence,
                    new TransactionRequest().Put(_reports, LatestReport, new Report(++number, fence)),
                    stoppingToken
                )
            )
            {
                LogWritten(number, fence);
                await timer.WaitForNextTickAsync(stoppingToken);
            }

            LogLost(fence);
        }
        finally
        {
            await reportLock.ReleaseAsync(fence);
        }
    }

    [LoggerMessage(LogLevel.Information, "wrote report {Number} with fence {Fence}")]
    private partial void LogWritten(long number, long fence);

    [LoggerMessage(LogLevel.Warning, "lost the lock: the database refused fence {Fence}")]
    private partial void LogLost(long fence);

    [LoggerMessage(LogLevel.Warning, "will try again: {Reason}")]
    private partial void LogFailed(string reason);

    private sealed record Report(long Number, long Fence);
}
