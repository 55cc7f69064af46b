using System.Globalization;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Decides when a backup is due, which one it continues, and which ones go (docs/protocols/backups.md). Pure, and
/// without state of its own: it gets the jobs of the catalog, and the listing of the store.
/// </summary>
/// <param name="Every">From the beginning of one backup to that of the next.</param>
/// <param name="FullEvery">The age at which a chain is no longer continued.</param>
/// <param name="Keep">Every moment that young stays restorable.</param>
internal sealed record BackupSchedule(TimeSpan Every, TimeSpan FullEvery, TimeSpan Keep)
{
    /// <summary>The bounds of all three times.</summary>
    public static readonly TimeSpan Shortest = TimeSpan.FromSeconds(10),
        Longest = TimeSpan.FromDays(3650);

    public static readonly TimeSpan DefaultFullEvery = TimeSpan.FromDays(1);
    public static readonly TimeSpan DefaultKeep = TimeSpan.FromDays(7);
    public static readonly TimeSpan RetryPause = TimeSpan.FromMinutes(1);

    /// <summary>A time further in the future came from a wrong clock, and must not stop the schedule.</summary>
    private static readonly TimeSpan MaxSkew = TimeSpan.FromMinutes(1);

    /// <summary>How long after a backup the versions wait for the next one, which may be overdue by then.</summary>
    private static readonly TimeSpan Handover = TimeSpan.FromMinutes(1);

    /// <summary>How long sagas and deleted keyspaces wait for a backup: the default retention.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromHours(1);

    /// <summary>A deleted keyspace may be the one that cannot be read, and must not stop all backups.</summary>
    private const int MaxUnreadable = 3;

    private const string Prefix = "auto-";
    private const string TimeFormat = "yyyyMMdd'T'HHmmss.fff'Z'";

    public static string TimeName(Timestamp at) => at.ToTime().ToString(TimeFormat, CultureInfo.InvariantCulture);

    /// <summary>The time in a name of <see cref="NameAt"/> or <see cref="TimeName"/>; null for another name.</summary>
    public static DateTimeOffset? TimeIn(string name) =>
        DateTimeOffset.TryParseExact(
            name.StartsWith(Prefix, StringComparison.Ordinal) ? name[Prefix.Length..] : name,
            TimeFormat,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out var time
        )
            ? time
            : null;

    /// <summary>A caller does not know the timestamp of its backup beforehand, so this name marks ours.</summary>
    public static string NameAt(Timestamp at) => Prefix + TimeName(at);

    public static bool IsScheduled(BackupJob job) =>
        job.Kind == BackupJobKind.Backup && job.Backup == NameAt(MomentOf(job));

    /// <summary>
    /// The highest GC threshold that jobs allow a keyspace. Scheduled backups may follow each other without a pause, so
    /// they hold only what is not saved yet. Attempts that keep failing hold little more than the retention. An
    /// operator's job holds its own keyspaces, and also what the schedule cannot save while it waits for that job.
    /// </summary>
    public static Timestamp CollectableUpTo(
        IReadOnlyList<BackupJob> jobs,
        string keyspace,
        TimeSpan retention,
        DateTimeOffset now
    )
    {
        var own = jobs.Where(job => job.Keyspaces.Contains(keyspace)).ToList();
        var running = own.Find(job => job.State == BackupJobState.Running);
        if (running is not null && !IsScheduled(running))
            return Timestamp.Zero;
        var ended = own.Where(job => job.EndedAt <= now + MaxSkew && IsScheduled(job)).OrderBy(MomentOf).ToList();
        var saved = ended.FindLast(job => job.State == BackupJobState.Done);
        var savedUpTo = saved is null ? Timestamp.Zero : MomentOf(saved);
        var retried =
            ended is [.., { State: BackupJobState.Failed } failed] && now - failed.EndedAt < RetryPause + Handover
                ? failed
                : null;
        if ((running ?? retried) is { } attempt)
            return Timestamp.Later(savedUpTo, MomentOf(ended.LastOrDefault(attempt)).Add(-retention));
        return now - saved?.EndedAt < Handover || jobs.Any(DelaysSchedule) ? savedUpTo : Timestamp.Max;

        // A schedule that had paused for longer than the retention is switched off, or has its gap already.
        bool DelaysSchedule(BackupJob job) =>
            !IsScheduled(job)
            && job.StartedAt - saved?.EndedAt < retention
            && (job.EndedAt is not { } end || (now - end).Duration() < Handover);
    }

    /// <summary>
    /// The same for sagas. Their retention is too short to tell the changes since a backup. So they keep those for as
    /// long as other keyspaces would, and a database without backups pays nothing.
    /// </summary>
    public static Timestamp SagasCollectableUpTo(IReadOnlyList<BackupJob> jobs, string keyspace, DateTimeOffset now)
    {
        var last = LastScheduled(jobs);
        return jobs.Where(job => job is { Kind: BackupJobKind.Backup, State: BackupJobState.Done })
            .Where(job => (job.Id == last?.Id || !IsScheduled(job)) && now - job.EndedAt < MaxWait)
            .Select(MomentOf)
            .Append(CollectableUpTo(jobs, keyspace, MaxWait, now))
            .Min();
    }

    /// <summary>Whether a deleted keyspace no longer waits for the backup that would save its last changes.</summary>
    /// <param name="jobs">The jobs of the catalog.</param>
    /// <param name="unreadable">The backups since the deletion that could not read a keyspace.</param>
    /// <param name="waited">By a monotonic clock, so that neither a stop nor a leap of the clocks counts.</param>
    /// <param name="now">After a job that has succeeded, the schedule first gets its turn.</param>
    public static bool GivesUpDeleted(
        IReadOnlyList<BackupJob> jobs,
        int unreadable,
        TimeSpan waited,
        DateTimeOffset now
    ) =>
        (unreadable >= MaxUnreadable || waited > MaxWait)
        && jobs.All(job => job.State == BackupJobState.Failed || now - job.EndedAt > Handover);

    /// <summary>The backup that the schedule continues.</summary>
    public static BackupJob? LastScheduled(IEnumerable<BackupJob> jobs) =>
        jobs.Where(job => job.State == BackupJobState.Done && IsScheduled(job)).MaxBy(MomentOf);

    /// <summary>What a new backup <see cref="BackupManifest.Follows"/>.</summary>
    public static Timestamp Followed(IEnumerable<BackupJob> jobs, Timestamp at, bool isScheduled) =>
        jobs.Where(job => job is { Kind: BackupJobKind.Backup, State: BackupJobState.Done })
            .Where(job => IsScheduled(job) == isScheduled)
            .Select(MomentOf)
            .Where(moment => moment < at)
            .DefaultIfEmpty()
            .Max();

    public static Timestamp MomentOf(BackupJob job) =>
        Timestamp.TryParse(job.Timestamp, out var at) ? at : Timestamp.Zero;

    public static BackupLink LinkOf(BackupJob job) => new(job.Backup, Guid.Parse(job.Id));

    public bool IsDue(IReadOnlyList<BackupJob> jobs, DateTimeOffset now, bool hasDeleted = false) =>
        jobs.All(job => job.State != BackupJobState.Running)
        && jobs.Where(job => IsScheduled(job) && job.StartedAt <= now + MaxSkew).MaxBy(job => job.StartedAt) switch
        {
            null => true,
            { State: BackupJobState.Failed } failed when failed.EndedAt > now + MaxSkew => true,
            { State: BackupJobState.Failed } failed => now - failed.EndedAt
                >= (Every < RetryPause ? Every : RetryPause),
            var done => hasDeleted || now - done.StartedAt >= Every,
        };

    /// <summary>
    /// The chain that a backup continues, the newest first; empty for a full one. Only the catalog's last success
    /// belongs to this history for certain, because every copy of the disks has the database's id. An operator's full
    /// backup ends the chain, because operators take one when the older files no longer fit the data. After a failure,
    /// a chain that is over goes on once more, so that a full backup that keeps failing leaves no gap.
    /// </summary>
    public IReadOnlyList<BackupEntry> ChainToContinue(
        BackupListing listing,
        IReadOnlyList<BackupJob> jobs,
        Timestamp at,
        DateTimeOffset? damageFoundAt = null
    )
    {
        var link = LastScheduled(jobs) is { } success ? LinkOf(success) : null;
        if (listing.Entries.LastOrDefault(entry => entry.Link == link && entry.Timestamp < at) is not { } saved)
            return [];
        var later = listing
            .Entries.Where(entry =>
                entry.Database == saved.Database && entry.Timestamp > saved.Timestamp && entry.Timestamp < at
            )
            .ToList();
        var newest = BackupFaults.ContinueAnyHistory ? later.FindLast(entry => entry.IsScheduled) ?? saved : saved;
        var hasFailed = jobs.Any(job =>
            IsScheduled(job) && job.State == BackupJobState.Failed && MomentOf(job) > saved.Timestamp
        );
        return
            (listing.IsWhole(newest) || BackupFaults.ContinueBroken)
            && later.TrueForAll(entry => entry.IsScheduled || entry.Since is not null)
            && (hasFailed || !IsOver(listing.FirstOf(newest), at, damageFoundAt))
            ? [.. listing.ChainOf(newest)]
            : [];
    }

    /// <summary>Whether a chain should end: it is old, or a restore has found damage since its full backup.</summary>
    public bool IsOver(BackupEntry full, Timestamp at, DateTimeOffset? damageFoundAt) =>
        full.Timestamp.Add(FullEvery) <= at || full.Timestamp.ToTime() < damageFoundAt;

    /// <summary>
    /// The backups to delete, in this order: after a crash at any point, each backup that is left still has its chain.
    /// A chain goes if it ends before a full backup that is itself older than <see cref="Keep"/>. That of the backup
    /// <paramref name="continued"/> stays: after disks were put back, the schedule continues an older one.
    /// </summary>
    public IReadOnlyList<BackupEntry> Expired(
        BackupListing listing,
        Guid database,
        DateTimeOffset now,
        string? continued = null
    )
    {
        var oldestNeeded = NewestOldFull(listing.Entries.Where(IsOwn), now);
        if (oldestNeeded is null || listing.Unread.Count > 0)
            return [];
        return
        [
            .. listing
                .Entries.Where(entry => !BackupFaults.PruneContinued || IsOwn(entry))
                .GroupBy(entry => listing.FirstOf(entry).Link)
                .Where(chain => chain.All(entry => IsOwn(entry) && entry.Timestamp < oldestNeeded.Timestamp))
                .Where(chain => chain.All(entry => entry.Name != continued))
                .Where(chain => !MayBelongToArchived(listing.FirstOf(chain.First()), listing.Archived))
                .SelectMany(chain => BackupFaults.PruneOldestFirst ? chain : chain.Reverse()),
        ];

        bool IsOwn(BackupEntry entry) =>
            entry.IsScheduled && (entry.Database == database || BackupFaults.PruneAnyDatabase);
    }

    /// <summary>An archived backup may continue a chain that began before it, or be the missing part of one.</summary>
    private static bool MayBelongToArchived(BackupEntry first, IReadOnlyList<ArchivedBackup> archived) =>
        archived is [.., var newest]
        && (first.Timestamp.ToTime() <= newest.Time || archived.Any(backup => backup.Name == first.Since?.Name));

    /// <summary>
    /// A time without backups ages the earlier ones by one chain at most. It may be a leap of the clocks, or an outage,
    /// and neither must cost the whole week.
    /// </summary>
    private BackupEntry? NewestOldFull(IEnumerable<BackupEntry> own, DateTimeOffset now)
    {
        var (age, next, longest) = (TimeSpan.Zero, now, Every > FullEvery ? Every : FullEvery);
        foreach (var entry in own.Reverse().Where(entry => entry.Timestamp.ToTime() <= now))
        {
            var pause = next - entry.Timestamp.ToTime();
            (age, next) = (age + (pause < longest ? pause : longest), entry.Timestamp.ToTime());
            if (entry.Since is null && (age > Keep || BackupFaults.PruneYoungChains))
                return entry;
        }

        return null;
    }
}
