using GrainDb.Engine.Control;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Checks every block of the node's runs by <see cref="ScrubSchedule"/>, also of idle replicas, and wakes a damaged
/// one.
/// </summary>
internal sealed class RunScrub(
    NodeStorage storage,
    EventualHost eventual,
    Elections elections,
    StorageOptions options,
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
        var damaged = await Task.Factory.StartNew(
            () => Check(_checkedUpTo ?? now - Period, now, stopping),
            stopping,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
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
            .. storage
                .KnownRanges()
                .Where(range => storage.Runs.Scrub(storage.Files, storage.DirectoryOf(range), IsChosen)),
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
