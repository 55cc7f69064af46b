using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Backups;

namespace GrainDb.Grains.Backups;

/// <summary>Which ended jobs the catalog keeps, and what they tell about the cluster's backups.</summary>
internal static class BackupHistory
{
    /// <summary>Jobs that have ended and are still shown.</summary>
    private const int MaxEnded = 20;

    public static BackupJobRow? LastSuccess(IReadOnlyList<BackupJobRow> jobs) =>
        Backups(jobs, BackupJobState.Done).MaxBy(row => row.Job.StartedAt);

    public static int FailuresSinceSuccess(IReadOnlyList<BackupJobRow> jobs)
    {
        var since = LastSuccess(jobs)?.Job.StartedAt ?? DateTimeOffset.MinValue;
        return Backups(jobs, BackupJobState.Failed).Count(row => row.Job.StartedAt > since);
    }

    /// <summary>Null if a backup has succeeded since.</summary>
    public static BackupJobRow? LastFailure(IReadOnlyList<BackupJobRow> jobs) =>
        FailuresSinceSuccess(jobs) > 0 ? Backups(jobs, BackupJobState.Failed).MaxBy(row => row.Job.StartedAt) : null;

    public static BackupStatus? StatusOf(CatalogSnapshot snapshot, DateTimeOffset now)
    {
        var (newest, failed) = (LastSuccess(snapshot.BackupJobs)?.Job, LastFailure(snapshot.BackupJobs)?.Job);
        var every = ScheduleSettings.EveryOf(snapshot);
        if (newest is null && failed is null && every is null)
            return null;
        return new()
        {
            Newest = newest?.Backup,
            AgeSeconds = newest is null ? null : Math.Max(0, (long)(now - newest.StartedAt).TotalSeconds),
            EverySeconds = (long?)every?.TotalSeconds,
            LastError = failed?.Error,
            ShortRetention = [.. ScheduleSettings.ShortRetention(snapshot, every)],
        };
    }

    /// <summary>
    /// The rows to delete when a job begins. The last success stays, however many jobs fail after it.
    /// </summary>
    public static IEnumerable<BackupJobRow> Outdated(IReadOnlyList<BackupJobRow> jobs)
    {
        var kept = LastSuccess(jobs)?.Job.Id;
        return jobs.OrderByDescending(row => row.Job.StartedAt).Skip(MaxEnded).Where(row => row.Job.Id != kept);
    }

    private static IEnumerable<BackupJobRow> Backups(IReadOnlyList<BackupJobRow> jobs, BackupJobState state) =>
        jobs.Where(row => row.Job.Kind == BackupJobKind.Backup && row.Job.State == state);
}
