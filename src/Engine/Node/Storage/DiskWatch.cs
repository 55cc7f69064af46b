using System.Diagnostics.Metrics;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Metrics;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>
/// Measures the free space of the data directory, and logs when the disk becomes full and when it has space again. This
/// happens once for the node, not for each replica.
/// </summary>
internal sealed class DiskWatch(INodeSettings node, NodeStorage storage, TimeProvider time, ILogger<DiskWatch> logger)
    : BackgroundLoop(time, logger)
{
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(1);

    /// <summary>How often a full disk is logged again.</summary>
    private static readonly TimeSpan Reminder = TimeSpan.FromMinutes(10);

    private long? _loggedAt;

    protected override TimeSpan Period => Round;

    protected override bool BeginsAtOnce => true;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        storage.Room.Measure();
        LogChange(storage.Room);
        return Task.CompletedTask;
    }

    protected override void LogFailure(Exception exception) =>
        DiskWatchLog.Unknown(Logger, storage.Room.Directory, exception.Message);

    protected override Meter CreateMeter()
    {
        var meter = ProcessMeter.OfNode(node.Name);
        var room = storage.Room;
        var directory = new KeyValuePair<string, object?>("directory", room.Directory);
        meter.CreateObservableGauge(
            "graindb.disk.full",
            () => new Measurement<int>(room.FullReason is null ? 0 : 1, directory),
            "{disk}",
            "1 while the disk of the data directory is full and writes are refused."
        );
        meter.CreateObservableGauge(
            "graindb.disk.free",
            () => new Measurement<long>(room.FreeBytes, directory),
            "By",
            "Free bytes on the disk of the data directory."
        );
        return meter;
    }

    private void LogChange(DiskRoom room)
    {
        if (room.FullReason is { } reason && (_loggedAt is not { } last || Time.GetElapsedTime(last) >= Reminder))
        {
            DiskWatchLog.Full(Logger, reason);
            _loggedAt = Time.GetTimestamp();
        }
        else if (room.FullReason is null && _loggedAt is not null)
        {
            DiskWatchLog.HasRoom(Logger, room.Directory);
            _loggedAt = null;
        }
    }
}

/// <summary>Log messages about the disk: event ids 1110–1119.</summary>
internal static partial class DiskWatchLog
{
    [LoggerMessage(
        1110,
        LogLevel.Error,
        "{Reason}; reads continue. Free up space as in docs/operations/disks.md#a-full-disk"
    )]
    public static partial void Full(ILogger logger, string reason);

    [LoggerMessage(1111, LogLevel.Information, "the disk of {Directory} has enough free space again")]
    public static partial void HasRoom(ILogger logger, string directory);

    [LoggerMessage(
        1112,
        LogLevel.Warning,
        "cannot measure the free space on the disk of {Directory}: {Reason} (check the disk and the permissions)"
    )]
    public static partial void Unknown(ILogger logger, string directory, string reason);

    [LoggerMessage(
        1113,
        LogLevel.Warning,
        "range {Range} is not split or copied until there is free space: {Reason} (free up space, or lower the "
            + "weight of the node; see docs/operations/disks.md#room-for-copies)"
    )]
    public static partial void CopyRefused(ILogger logger, RangeId range, string reason);
}
