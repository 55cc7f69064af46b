using Microsoft.Extensions.Logging;

namespace GrainDb.Providers.Views;

internal static partial class EventStorageLog
{
    [LoggerMessage(9720, LogLevel.Warning, "The grain {Grain} waits for the database of its events: {Reason}")]
    public static partial void Waiting(this ILogger logger, GrainId grain, string reason);

    [LoggerMessage(
        9721,
        LogLevel.Error,
        "A journaled grain is deactivated, and drops its unconfirmed events. {Reason}"
    )]
    public static partial void GivingUp(this ILogger logger, string reason, Exception cause);

    [LoggerMessage(9722, LogLevel.Warning, "The grain {Grain} skips a snapshot of {Bytes} bytes: {Reason}")]
    public static partial void SnapshotNotWritten(this ILogger logger, GrainId grain, int bytes, string reason);

    [LoggerMessage(9723, LogLevel.Warning, "The grain {Grain} cannot use its snapshot, and reads all events: {Reason}")]
    public static partial void SnapshotNotRead(this ILogger logger, GrainId grain, string reason);
}
