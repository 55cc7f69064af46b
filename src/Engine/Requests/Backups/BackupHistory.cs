using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Backups;

/// <summary>Which ended jobs the catalog keeps, and what they tell about the cluster's backups.</summary>
internal static class BackupHistory
{
    /// <summary>Jobs that have ended and are still shown.</summary>
    private const int MaxEnded = 20;

    /// <summary>Incremental backups that fail in a row before the schedule tries a full one.</summary>
    private const int MaxFailedToContinue = 3;

    public static BackupJobRow? LastSuccess(IReadOnlyList<BackupJobRow> jobs) =>
        Backups(jobs, BackupJobState.Done).MaxBy(row => row.Job.StartedAt);

    /// <summary>A stopgap is no success here, or it would hide that the full backup keeps failing.</summary>
    public static int FailuresSinceSuccess(IReadOnlyList<BackupJobRow> jobs)
    {
        var since = SoundSince(jobs);
        return Backups(jobs, BackupJobState.Failed).Count(row => row.Job.StartedAt > since);
    }

    /// <summary>Null if a backup has succeeded since.</summary>
    public static BackupJobRow? LastFailure(IReadOnlyList<BackupJobRow> jobs) =>
        FailuresSinceSuccess(jobs) > 0 ? Backups(jobs, BackupJobState.Failed).MaxBy(row => row.Job.StartedAt) : null;

    /// <summary>
    /// Whether the schedule should try a full backup, because something in the chain may make each continuation fail.
    /// If the full one fails too, the next attempts continue the chain again, so neither kind can starve the other.
    /// </summary>
    public static bool KeepsFailingToContinue(IReadOnlyList<BackupJobRow> jobs) =>
        jobs.Where(row => BackupSchedule.IsScheduled(row.Job))
            .OrderByDescending(row => BackupSchedule.MomentOf(row.Job))
            .TakeWhile(row => row.FailedToContinue)
            .Count() >= MaxFailedToContinue;

    /// <summary>The last restore that has found damage.</summary>
    public static BackupJob? LastDamage(IReadOnlyList<BackupJobRow> jobs) =>
        jobs.Where(row => row.FoundDamage).MaxBy(row => row.Job.StartedAt)?.Job;

    /// <summary>The same, until a new chain has begun.</summary>
    public static BackupJob? OpenDamage(IReadOnlyList<BackupJobRow> jobs) =>
        LastDamage(jobs) is { } restore && restore.StartedAt > SoundSince(jobs) ? restore : null;

    public static BackupStatus? StatusOf(CatalogSnapshot snapshot, DateTimeOffset now)
    {
        var (newest, failed) = (LastSuccess(snapshot.BackupJobs)?.Job, LastFailure(snapshot.BackupJobs)?.Job);
        var every = ScheduleSettings.EveryOf(snapshot);
        if (newest is null && failed is null && every is null)
            return null;

        // Without a schedule nobody takes the inventory, so the last one says nothing about today.
        var keep = ScheduleSettings.KeepOf(snapshot);
        var inventory = keep is null ? null : snapshot.BackupInventory;
        var missing = now - inventory?.Missing?.NoticedAt < BackupInventory.NoticeTime ? inventory!.Missing : null;
        return new()
        {
            Newest = newest?.Backup,
            AgeSeconds = newest is null ? null : Math.Max(0, (long)(now - newest.StartedAt).TotalSeconds),
            EverySeconds = (long?)every?.TotalSeconds,
            LastError =
                failed?.StartedAt < newest?.StartedAt
                    ? $"{failed!.Error}; changes are saved, but a full backup is overdue"
                    : failed?.Error,
            Damage = OpenDamage(snapshot.BackupJobs)?.Error,
            ShortRetention = [.. ScheduleSettings.ShortRetention(snapshot, every)],
            RestorableFrom = inventory?.RestorableFrom,
            MissingBackups = missing?.Count ?? 0,
            MissedAt = missing?.NoticedAt,
            ShorterKeep = inventory?.DelayOf(keep!.Value) is { } delay
                ? new((long)inventory.Keep.TotalSeconds, (long)keep.Value.TotalSeconds, (long)delay.TotalSeconds)
                : null,
            HasSecondWriter = inventory?.HasSecondWriter ?? false,
            Archived = inventory?.Archived,
            NeverSaved =
            [
                .. snapshot
                    .KeyspaceRows.Where(row =>
                        row is { State: KeyspaceState.Active, Keyspace.Backups: KeyspaceBackups.Never }
                    )
                    .Select(row => row.Keyspace.Name),
            ],
            AwaitingBackup = [.. snapshot.AwaitingBackup.Select(row => row.Keyspace.Name)],
        };
    }

    /// <summary>
    /// The rows to delete when a job begins. The last success of the schedule and that of operators stay, because they
    /// name the backups that can be continued.
    /// </summary>
    public static IEnumerable<BackupJobRow> Outdated(IReadOnlyList<BackupJobRow> jobs)
    {
        var kept = Backups(jobs, BackupJobState.Done)
            .GroupBy(row => BackupSchedule.IsScheduled(row.Job))
            .Select(rows => rows.MaxBy(row => row.Job.StartedAt)?.Job.Id)
            .Append(OpenDamage(jobs)?.Id)
            .ToList();
        return jobs.OrderByDescending(row => row.Job.StartedAt).Skip(MaxEnded).Where(row => !kept.Contains(row.Job.Id));
    }

    private static DateTimeOffset SoundSince(IReadOnlyList<BackupJobRow> jobs) =>
        LastSuccess([.. jobs.Where(row => !row.IsStopgap)])?.Job.StartedAt ?? DateTimeOffset.MinValue;

    private static IEnumerable<BackupJobRow> Backups(IReadOnlyList<BackupJobRow> jobs, BackupJobState state) =>
        jobs.Where(row => row.Job.Kind == BackupJobKind.Backup && row.Job.State == state);
}
