using GrainDb.Interfaces.Backups;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs;

/// <summary>Log messages of backups and restores: event ids 2200–2299.</summary>
internal static partial class BackupLog
{
    [LoggerMessage(2200, LogLevel.Information, "{Kind} '{Backup}' began as job {Job}, for timestamp {Timestamp}")]
    public static partial void Began(ILogger logger, BackupJobKind kind, string backup, string job, string timestamp);

    [LoggerMessage(2201, LogLevel.Information, "{Kind} '{Backup}' is done, with {Bytes} bytes")]
    public static partial void Done(ILogger logger, BackupJobKind kind, string backup, long bytes);

    [LoggerMessage(
        2202,
        LogLevel.Error,
        "{Kind} '{Backup}' failed: {Reason} (remove that cause, and start it again; see "
            + "docs/operations/backup.md#when-a-job-fails)"
    )]
    public static partial void Failed(
        ILogger logger,
        Exception? unexpected,
        BackupJobKind kind,
        string backup,
        string reason
    );

    [LoggerMessage(
        2203,
        LogLevel.Warning,
        "a failed backup or restore cannot be cleaned up yet: {Reason} (if this repeats, remove that cause)"
    )]
    public static partial void NotCleanedUp(ILogger logger, string reason);

    [LoggerMessage(
        2204,
        LogLevel.Warning,
        "a scheduled backup cannot begin yet: {Reason} (if this repeats, remove that cause)"
    )]
    public static partial void NotBegun(ILogger logger, string reason);

    [LoggerMessage(2205, LogLevel.Information, "deleted {Count} backups that are older than BackupKeep")]
    public static partial void Pruned(ILogger logger, int count);

    [LoggerMessage(
        2206,
        LogLevel.Warning,
        "old backups cannot be deleted yet: {Reason} (if this repeats, remove that cause)"
    )]
    public static partial void NotPruned(ILogger logger, string reason);

    [LoggerMessage(
        2207,
        LogLevel.Warning,
        "BackupEvery is not below the retention of keyspace '{Keyspace}', so some of its moments cannot be "
            + "restored. Lower BackupEvery, or raise the retention"
    )]
    public static partial void ShortRetention(ILogger logger, string keyspace);

    [LoggerMessage(
        2208,
        LogLevel.Warning,
        "the backups lack moments between {From:u} and {To:u}. Find out why backups were late or have failed"
    )]
    public static partial void Gap(ILogger logger, DateTimeOffset from, DateTimeOffset to);

    [LoggerMessage(
        2209,
        LogLevel.Warning,
        "deleted keyspace '{Keyspace}' is erased without a last backup. The backups lack its last changes; see "
            + "docs/operations/scheduled-backups.md#deleted-keyspaces"
    )]
    public static partial void ErasedUnsaved(ILogger logger, string keyspace);

    [LoggerMessage(
        2210,
        LogLevel.Warning,
        "the backup is full: the catalog does not know '{Since}', or a restore has found damage since. Continue "
            + "this backup from now on"
    )]
    public static partial void NotContinued(ILogger logger, string since);

    [LoggerMessage(
        2214,
        LogLevel.Warning,
        "{Count} scheduled backups are missing in this node's store or damaged, and the schedule has not deleted "
            + "them. Check --backups of this node, its mount or storage account, and the bucket's lifecycle rules"
    )]
    public static partial void Missing(ILogger logger, int count);

    [LoggerMessage(
        2212,
        LogLevel.Warning,
        "BackupKeep was shortened from {Keep} to {Shorter}; the schedule begins to delete by it in a day. Set it "
            + "back if that is a mistake"
    )]
    public static partial void KeepShortened(ILogger logger, TimeSpan keep, TimeSpan shorter);

    [LoggerMessage(
        2213,
        LogLevel.Warning,
        "a cluster that runs on a copy of these disks saves into the same store; no backups are deleted "
            + "meanwhile. Give the copy its own --backups"
    )]
    public static partial void SecondWriter(ILogger logger);
}
