using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Backups;

/// <summary>
/// What the schedule has left in the store, and for how long it keeps backups (docs/protocols/backups.md). The schedule
/// takes the inventory after each job, and writes it into the catalog before it deletes anything. So whichever node
/// takes the next one can tell its own deletions from those of others. Pure.
/// </summary>
/// <param name="Keep">The time by which the schedule has pruned. Nodes may ask for a shorter one.</param>
/// <param name="UpTo">The moment of the last scheduled backup that had succeeded.</param>
/// <param name="Count">The scheduled backups up to that moment which stay in the store.</param>
/// <param name="TakenAt">When the store was listed.</param>
internal sealed record BackupInventory(TimeSpan Keep, Timestamp UpTo, int Count, DateTimeOffset TakenAt)
{
    /// <summary>How long an operator has to notice a warning, and to act on it.</summary>
    public static readonly TimeSpan NoticeTime = TimeSpan.FromDays(1);

    /// <summary>With a long interval, that time passes only after so many inventories.</summary>
    private const int MinSteps = 4;

    /// <summary>The shorter time that all nodes ask for; null if one of them asks for <see cref="Keep"/>.</summary>
    public ShorterKeep? Shorter { get; init; }

    /// <summary>The oldest moment that those backups restore; null if there is none.</summary>
    public DateTimeOffset? RestorableFrom { get; init; }

    /// <summary>The backups that have vanished lately; null if none has.</summary>
    public MissingBackups? Missing { get; init; }

    /// <summary>Whether a cluster that was started from a copy of the disks saves into the same store.</summary>
    public bool HasSecondWriter { get; init; }

    /// <summary>The backups in an archive tier, in words; null for none. Nodes of 0.6.0 leave it out.</summary>
    public string? Archived { get; init; }

    /// <summary>Returns the next inventory, and the backups to delete once the catalog has it.</summary>
    /// <param name="last">The inventory in the catalog; null before the first.</param>
    /// <param name="schedule">With the longest <see cref="BackupSchedule.Keep"/> of any node.</param>
    /// <param name="listing">The store, listed after <paramref name="jobs"/> were read.</param>
    /// <param name="database">The cluster's database.</param>
    /// <param name="jobs">The jobs of the catalog.</param>
    /// <param name="now">The present time.</param>
    public static (BackupInventory Next, IReadOnlyList<BackupEntry> Expired) Take(
        BackupInventory? last,
        BackupSchedule schedule,
        BackupListing listing,
        Guid database,
        IReadOnlyList<BackupJob> jobs,
        DateTimeOffset now
    )
    {
        var shorter = last?.WaitFor(schedule, now);
        var keep = shorter is null ? schedule.Keep : last!.Keep;
        var own = listing.Entries.Where(entry => entry.IsScheduled && entry.Database == database).ToList();

        // Each of the two clusters would take the other's backups for its own, and delete them by its own settings.
        var hasSecondWriter = now - BackupFork.Find(own)?.LastSeenAt.ToTime() < NoticeTime + schedule.Every;
        var success = BackupSchedule.LastScheduled(jobs);
        var expired = hasSecondWriter
            ? []
            : (schedule with { Keep = keep }).Expired(listing, database, now, success?.Backup);
        var upTo = success is null ? Timestamp.Zero : BackupSchedule.MomentOf(success);
        var left = new BackupListing(own.Except(expired).Where(entry => entry.Timestamp <= upTo));
        var lately = now - last?.Missing?.NoticedAt < NoticeTime ? last!.Missing : null;
        var vanished = CountVanished(last, own, jobs);
        var next = new BackupInventory(keep, upTo, left.Entries.Count, now)
        {
            Shorter = shorter,
            RestorableFrom = left.Spans().FirstOrDefault()?.From,
            Missing = vanished > 0 ? new(vanished + (lately?.Count ?? 0), now) : lately,
            HasSecondWriter = hasSecondWriter,
            Archived = listing.Archived is [] ? null : ArchivedBackup.Describe(listing.Archived),
        };
        return (next, expired);
    }

    /// <summary>
    /// How long at least the schedule still prunes by <see cref="Keep"/> if all nodes ask for this time; null if it is
    /// no shorter.
    /// </summary>
    public TimeSpan? DelayOf(TimeSpan wanted) =>
        wanted < Keep ? NoticeTime - (Shorter?.Keep == wanted ? Shorter.Waited : TimeSpan.Zero) : null;

    /// <summary>
    /// A shorter time may be a forgotten option, so it waits for a day in which the schedule ran and the status warned.
    /// A stop of the cluster or a leap of the clocks counts as one step at most. Another value waits anew.
    /// </summary>
    /// <returns>Null if the schedule's value is in force now.</returns>
    private ShorterKeep? WaitFor(BackupSchedule schedule, DateTimeOffset now)
    {
        if (schedule.Keep >= Keep || BackupFaults.ShortenKeepAtOnce)
            return null;
        if (Shorter is null || Shorter.Keep != schedule.Keep)
            return new(schedule.Keep, Waited: TimeSpan.Zero);
        var step = Math.Min(2 * schedule.Every.Ticks, NoticeTime.Ticks / MinSteps);
        var waited = Shorter.Waited + new TimeSpan(Math.Clamp((now - TakenAt).Ticks, 0, step));
        return waited < NoticeTime ? Shorter with { Waited = waited } : null;
    }

    /// <summary>Without an inventory, only the last success is known not to have been pruned.</summary>
    private static int CountVanished(BackupInventory? last, List<BackupEntry> own, IReadOnlyList<BackupJob> jobs)
    {
        var successes = jobs.Where(job => job.State == BackupJobState.Done && BackupSchedule.IsScheduled(job))
            .OrderBy(BackupSchedule.MomentOf);
        var since = last is null
            ? successes.TakeLast(1)
            : successes.Where(job => BackupSchedule.MomentOf(job) > last.UpTo);
        var earlier = last is null ? 0 : last.Count - own.Count(entry => entry.Timestamp <= last.UpTo);
        return Math.Max(0, earlier) + since.Count(job => !own.Exists(entry => entry.Name == job.Backup));
    }
}

/// <summary>A time to keep backups for that is not in force yet.</summary>
/// <param name="Keep">That time.</param>
/// <param name="Waited">For how long the nodes have asked for it.</param>
internal sealed record ShorterKeep(TimeSpan Keep, TimeSpan Waited);

/// <summary>Scheduled backups that are gone or damaged, although the schedule has not deleted them.</summary>
/// <param name="Count">How many.</param>
/// <param name="NoticedAt">When the last of them was missed.</param>
internal sealed record MissingBackups(int Count, DateTimeOffset NoticedAt);
