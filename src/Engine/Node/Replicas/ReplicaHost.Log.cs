using GrainDb.Engine.Control;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Replicas;

/// <summary>Log messages of voting replicas: event ids 1300–1399.</summary>
internal static partial class ReplicaHostLog
{
    [LoggerMessage(
        1300,
        LogLevel.Error,
        "range {Range} is broken on this node: {Reason} (check the disk; see "
            + "docs/operations/disks.md#a-slow-broken-or-lost-disk)"
    )]
    public static partial void Broken(ILogger logger, RangeId range, string reason);

    [LoggerMessage(
        1301,
        LogLevel.Error,
        "range {Range}: the checkpoint failed: {Reason} (the node tries again; if this repeats, check the disk)"
    )]
    public static partial void CheckpointFailed(ILogger logger, RangeId range, string reason);

    [LoggerMessage(
        1302,
        LogLevel.Information,
        "range {Range}: leading with epoch {Epoch} from LSN {Lsn} (cause: {Cause})"
    )]
    public static partial void Leading(ILogger logger, RangeId range, ulong epoch, ulong lsn, ElectionReason cause);

    [LoggerMessage(
        1303,
        LogLevel.Error,
        "range {Range} cannot be opened now: {Reason} (check the disk; see "
            + "docs/operations/disks.md#a-slow-broken-or-lost-disk)"
    )]
    public static partial void NotOpened(ILogger logger, RangeId range, string reason);

    [LoggerMessage(1304, LogLevel.Information, "range {Range}: this node was not elected: {Reason} (cause: {Cause})")]
    public static partial void NotElected(ILogger logger, RangeId range, string reason, ElectionReason cause);

    [LoggerMessage(
        1309,
        LogLevel.Error,
        "the supervision of a range failed; the next round continues. Report it if it repeats"
    )]
    public static partial void RoundFailed(ILogger logger, Exception exception);

    [LoggerMessage(
        1313,
        LogLevel.Warning,
        "range {Range}: the broken replica on this node was opened again and is whole; it had failed because: {Reason}"
    )]
    public static partial void Reopened(ILogger logger, RangeId range, string reason);

    [LoggerMessage(
        1312,
        LogLevel.Information,
        "handed {Count} leaderships over in {Milliseconds} ms; {Left} of the ranges have no leader yet"
    )]
    public static partial void Drained(ILogger logger, int count, long milliseconds, int left);

    [LoggerMessage(
        1317,
        LogLevel.Error,
        "range {Range}: a tick of its leader failed; the next tick continues. Report it if it repeats"
    )]
    public static partial void TickFailed(ILogger logger, Exception exception, RangeId range);

    [LoggerMessage(
        1330,
        LogLevel.Error,
        "range {Range}: the node ran out of memory, and opens the replica again from its files; "
            + "if this repeats, give the node more memory"
    )]
    public static partial void OutOfMemory(ILogger logger, RangeId range);
}
