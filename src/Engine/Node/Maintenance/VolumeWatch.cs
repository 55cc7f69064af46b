using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Checks every second that the data directory still belongs to this process. While it does not, no file call succeeds
/// (<see cref="AnchoredFileSystem"/>), but replicas could still answer from memory. So this loop closes them.
/// </summary>
/// <param name="storage">The data directory.</param>
/// <param name="replicas">All replicas of the node.</param>
/// <param name="endProcess">Gets the reason if the directory is lost for good.</param>
/// <param name="scheduler">Runs the check, which may wait for the disk.</param>
/// <param name="time">The monotonic clock.</param>
/// <param name="logger">The log.</param>
internal sealed class VolumeWatch(
    NodeStorage storage,
    NodeReplicas replicas,
    Action<string> endProcess,
    IScheduler scheduler,
    TimeProvider time,
    ILogger<VolumeWatch> logger
) : BackgroundLoop(time, logger)
{
    public static readonly TimeSpan Round = TimeSpan.FromSeconds(1);

    private volatile LostDirectory? _loss;

    /// <summary>Why the node cannot use its data directory; null while it can.</summary>
    public string? Problem => _loss?.Reason;

    /// <summary>A node can wait long for its cluster before any later stage begins.</summary>
    public override LoopStage Stage => LoopStage.Storage;

    protected override TimeSpan Period => Round;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        var (before, loss) = (_loss, await scheduler.RunAsync(storage.Ownership.Check).WaitAsync(stopping));
        _loss = loss;
        if (loss is null)
        {
            if (before is not null)
                VolumeWatchLog.Back(Logger, storage.Ownership.Directory);
            return;
        }

        replicas.CloseAll($"the data volume is away: {loss.Reason}");
        if (loss == before)
            return;
        if (loss.IsFinal)
        {
            VolumeWatchLog.Lost(Logger, loss.Reason);
            endProcess(loss.Reason);
        }
        else
        {
            VolumeWatchLog.Away(Logger, loss.Reason);
        }
    }
}

/// <summary>Log messages about the ownership of the data directory: event ids 1120–1129.</summary>
internal static partial class VolumeWatchLog
{
    [LoggerMessage(
        1120,
        LogLevel.Error,
        "{Reason}. The node's replicas serve nothing until its volume is mounted again. Start the node again "
            + "only if the files that are there now are the right ones. See docs/operations/disks.md#mounts"
    )]
    public static partial void Away(ILogger logger, string reason);

    [LoggerMessage(1121, LogLevel.Information, "the data directory {Directory} is back")]
    public static partial void Back(ILogger logger, string directory);

    [LoggerMessage(1122, LogLevel.Critical, "the node ends: {Reason} (see docs/operations/disks.md#mounts)")]
    public static partial void Lost(ILogger logger, string reason);
}
