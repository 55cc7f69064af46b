using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>Log messages of the node's storage, with event ids 1000–1099.</summary>
internal static partial class NodeStorageLog
{
    [LoggerMessage(
        1000,
        LogLevel.Information,
        "data directory {Directory} of node {Node}, incarnation {Incarnation}, {Replicas} replicas"
    )]
    public static partial void Opened(ILogger logger, string directory, string node, Guid incarnation, int replicas);

    [LoggerMessage(
        1002,
        LogLevel.Warning,
        "range {Range}: removed {Bytes} bytes of an incomplete batch from the end of the log. A crash had "
            + "interrupted that write before it was acknowledged, so you need do nothing"
    )]
    public static partial void TornTail(ILogger logger, RangeId range, long bytes);

    [LoggerMessage(1004, LogLevel.Information, "removed the replica of range {Range}")]
    public static partial void Removed(ILogger logger, RangeId range);

    [LoggerMessage(
        1005,
        LogLevel.Warning,
        "range {Range}: put the damaged log aside; the other replicas will restore it. Check the disk; see "
            + "docs/operations/disks.md#a-log-is-damaged"
    )]
    public static partial void Rebuilding(ILogger logger, RangeId range);

    [LoggerMessage(
        1006,
        LogLevel.Warning,
        "could not save the location of the catalog; trying again later. Check the disk and the permissions"
    )]
    public static partial void MetaRangeNotSaved(ILogger logger, Exception exception);

    [LoggerMessage(
        1063,
        LogLevel.Warning,
        "range {Range}: its retired replica cannot be deleted now: {Reason} (check the disk; the node keeps "
            + "trying)"
    )]
    public static partial void NotRemoved(ILogger logger, RangeId range, string reason);

    [LoggerMessage(
        1150,
        LogLevel.Error,
        "{Damage}; another replica repairs it if there is a sound one. Check the disk, and see "
            + "docs/operations/disks.md#a-data-file-is-damaged"
    )]
    public static partial void DamagedRun(ILogger logger, string damage);

    [LoggerMessage(
        1151,
        LogLevel.Warning,
        "a flush or merge of runs failed, and is tried again: {Reason} (mostly the disk is full, so free up space)"
    )]
    public static partial void RunNotWritten(ILogger logger, string reason);

    [LoggerMessage(
        1152,
        LogLevel.Warning,
        "partition {Range}: its damaged replica is replaced, and kept as {Path} (check the disk, and delete "
            + "those files when you do not need them)"
    )]
    public static partial void DamagedSetAside(ILogger logger, RangeId range, string path);

    [LoggerMessage(
        1060,
        LogLevel.Error,
        "{Damage}; {Replicas} replicas may have lost their last records. Other replicas restore them; for a "
            + "strong range that has none, run `graindb recover`. Check the disk, and see "
            + "docs/operations/disks.md#the-journal"
    )]
    public static partial void JournalLost(ILogger logger, string damage, int replicas);

    [LoggerMessage(
        1066,
        LogLevel.Error,
        "range {Range}: {Damage}. The replica keeps what is sound, and other replicas restore the rest; for a "
            + "strong range that has none, run `graindb recover`. Check the disk, and see "
            + "docs/operations/disks.md#a-log-is-damaged"
    )]
    public static partial void LogDamaged(ILogger logger, RangeId range, string damage);

    [LoggerMessage(
        1068,
        LogLevel.Warning,
        "range {Range} has gone on without the damaged part of its log, which is kept in {Path} (delete those "
            + "files when you do not need them)"
    )]
    public static partial void AsideKept(ILogger logger, RangeId range, string path);

    [LoggerMessage(
        1067,
        LogLevel.Warning,
        "the node cannot note how far a log is durable, so damage to its end could go unnoticed after a crash: "
            + "{Reason} (writes go on; free up space on the disk, or check that file)"
    )]
    public static partial void SlotNotWritten(ILogger logger, string reason);

    [LoggerMessage(
        1061,
        LogLevel.Warning,
        "the journal is not empty, so the next start replays it: {Reason} (keep the file journal)"
    )]
    public static partial void JournalNotEmptied(ILogger logger, string reason);

    [LoggerMessage(
        1062,
        LogLevel.Warning,
        "range {Range}: its log cannot take its last records now; {Path} keeps them until the replica opens. "
            + "Keep that file, and check the disk"
    )]
    public static partial void TailParked(ILogger logger, RangeId range, string path);
}
