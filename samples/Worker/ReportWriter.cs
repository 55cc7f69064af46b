using GrainDb.Client;

namespace GrainDb.Worker;

/// <summary>
/// Writes numbered reports. Of all workers, only the holder of the lock does, so no number is used twice.
/// </summary>
internal sealed partial class ReportWriter(GrainDbClient db, IConfiguration settings, ILogger<ReportWriter> logger)
    : BackgroundService
{
    private const string LatestReport = "worker/report";

    private readonly Keyspace<Blob> _locks = db.Keyspace("default");
    private readonly Keyspace<Report> _reports = db.Keyspace<Report>("default");
    private readonly TimeSpan _lease = settings.GetValue<TimeSpan>("Lease");

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        _locks.LeadAsync(
            "locks/reports",
            $"{Environment.MachineName}:{Environment.ProcessId}",
            _lease,
            WriteAsync,
            stoppingToken
        );

    private async Task WriteAsync(LockHandle held, CancellationToken ending)
    {
        using var timer = new PeriodicTimer(_lease / 5);
        try
        {
            do await TryWriteAsync(held, ending);
            while (await timer.WaitForNextTickAsync(ending));
        }
        catch (OperationCanceledException) when (held.Lost.IsCancellationRequested)
        {
            LogLost(held.Token);
        }
    }

    private async Task TryWriteAsync(LockHandle held, CancellationToken ending)
    {
        try
        {
            var number = ((await _reports.GetAsync(LatestReport, ending))?.Value.Number ?? 0) + 1;

            // This worker may pause here and lose the lock without knowing. The check then refuses its write.
            var request = new TransactionRequest()
                .CheckHeld(held)
                .Put(_reports, LatestReport, new Report(number, held.Token));
            if ((await db.TransactAsync(request, ending)).IsCommitted)
                LogWritten(number, held.Token);
        }
        catch (GrainDbException exception)
        {
            LogFailed(exception.Message);
        }
    }

    [LoggerMessage(LogLevel.Information, "wrote report {Number} with fence {Fence}")]
    private partial void LogWritten(long number, long fence);

    [LoggerMessage(LogLevel.Warning, "lost the lock with fence {Fence}")]
    private partial void LogLost(long fence);

    [LoggerMessage(LogLevel.Warning, "will try again: {Reason}")]
    private partial void LogFailed(string reason);

    private sealed record Report(long Number, long Fence);
}
