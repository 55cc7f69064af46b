using GrainDb.Engine.Eventual;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// While the disk is full, has this node's eventual replicas drop their expired values and shorten their logs. It wakes
/// idle ones for that. All of them begin with what they have in memory: that lets their logs go, which makes room for
/// the tombstones of the values in runs. The usual wakes would not do here: they come one at a time, and only while
/// all nodes of a partition are up, whereas writes wait for this space.
/// </summary>
internal sealed class ExpiredValues(
    EventualHost host,
    EventualPartitions partitions,
    NodeStorage files,
    EventualOptions options,
    IStorageSettings storage,
    TimeProvider time,
    ILogger<ExpiredValues> logger
) : BackgroundLoop(time, logger)
{
    protected override TimeSpan Period => options.RoundInterval / 4;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        if (files.Room.FullReason is null)
            return;
        List<RangeId> large =
        [
            .. partitions
                .Own.Select(partition => partition.Range.Id)
                .Where(range => files.FileBytes(range) > 2 * storage.Wal.FirstSegmentBytes),
        ];
        foreach (var inRuns in (bool[])[false, true])
        {
            foreach (var range in large)
                await ShedAsync(range, inRuns).WaitAsync(stopping);
        }
    }

    private async Task ShedAsync(RangeId range, bool inRuns)
    {
        if (host.IdOf(range) is not { } id || await host.FindAsync(range, id) is not { } replica)
            return;
        var bytes = await replica.ShedExpiredAsync(options.TombstoneAge, inRuns);
        if (bytes > 0)
            EventualHostLog.Shed(Logger, range, bytes);
        if (replica.ShouldCheckpoint() && host.FindSlot(range)?.Checkpoints is { } checkpoints)
            await checkpoints.NowAsync();
    }
}
