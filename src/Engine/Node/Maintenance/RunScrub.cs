using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Checks every block of the node's runs by <see cref="ScrubSchedule"/>, also of idle replicas, and wakes a damaged
/// one.
/// </summary>
internal sealed class RunScrub(
    NodeStorage storage,
    RunStorage runs,
    EventualHost eventual,
    Elections elections,
    IStorageSettings options,
    IScheduler scheduler,
    TimeProvider time,
    ILogger<RunScrub> logger
) : BackgroundLoop(time, logger)
{
    private const int RoundsPerInterval = 1000;

    private DateTimeOffset? _checkedUpTo;

    protected override TimeSpan Period =>
        TimeSpan.FromTicks(
            Math.Max(options.ScrubInterval.Ticks / RoundsPerInterval, options.MaintenanceInterval.Ticks)
        );

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        var now = Time.GetUtcNow();
        var damaged = await scheduler.RunLongAsync(() => Check(_checkedUpTo ?? now - Period, now, stopping));
        _checkedUpTo = now;
        foreach (var range in damaged)
        {
            if (eventual.IdOf(range) is { } replica)
                await eventual.FindAsync(range, replica);
            else
                elections.Demand(range, ElectionReason.Repair);
        }
    }

    private List<RangeId> Check(DateTimeOffset after, DateTimeOffset upTo, CancellationToken stopping)
    {
        var (pace, bytes) = (
            new CheckpointPace(() => options.CheckpointBytesPerSecond, stopping.WaitHandle.WaitOne, Time),
            0L
        );
        return
        [
            .. storage.KnownRanges().Where(range => runs.Scrub(storage.Files, storage.DirectoryOf(range), IsChosen)),
        ];

        bool IsChosen(RunFile file)
        {
            stopping.ThrowIfCancellationRequested();
            if (!ScrubSchedule.IsDue(file, options.ScrubInterval, after, upTo))
                return false;
            pace.Written(bytes += file.Bytes);
            return true;
        }
    }
}
