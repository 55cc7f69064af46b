using System.Globalization;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Decides when a backup is due, which one it continues, and which ones go (ADR 0076). Pure, and without state of its
/// own: it gets the jobs of the catalog, and the listing of the store.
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

    public static string TimeName(Timestamp at) =>
        at.ToTime().ToString("yyyyMMdd'T'HHmmss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>A caller does not know the timestamp of its backup beforehand, so this name marks ours.</summary>
    public static string NameAt(Timestamp at) => $"auto-{TimeName(at)}";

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
        if (running is not null)
            return Timestamp.Later(savedUpTo, MomentOf(ended.LastOrDefault(running)).Add(-retention));
        return now - saved?.EndedAt < Handover || jobs.Any(DelaysSchedule) ? savedUpTo : Timestamp.Max;

        // A schedule that had paused for longer than the retention is switched off, or has its gap already.
        bool DelaysSchedule(BackupJob job) =>
            !IsScheduled(job)
            && job.StartedAt - saved?.EndedAt < retention
            && (job.EndedAt is not { } end || (now - end).Duration() < Handover);
    }

    public bool IsDue(IReadOnlyList<BackupJob> jobs, DateTimeOffset now) =>
        jobs.All(job => job.State != BackupJobState.Running)
        && jobs.Where(job => IsScheduled(job) && job.StartedAt <= now + MaxSkew).MaxBy(job => job.StartedAt) switch
        {
            null => true,
            { State: BackupJobState.Failed } failed when failed.EndedAt > now + MaxSkew => true,
            { State: BackupJobState.Failed } failed => now - failed.EndedAt
                >= (Every < RetryPause ? Every : RetryPause),
            var done => now - done.StartedAt >= Every,
        };

    /// <summary>
    /// The chain that a backup continues, the newest first; empty for a full one. An operator's full backup ends the
    /// chain too, because operators take one when the older files no longer fit the data.
    /// </summary>
    public IReadOnlyList<BackupEntry> ChainToContinue(BackupListing listing, Guid database, Timestamp at) =>
        listing.Entries.LastOrDefault(entry =>
            entry.Database == database && entry.Timestamp < at && (entry.IsScheduled || entry.Since is null)
        )
            is { IsScheduled: true } newest
        && (listing.IsWhole(newest) || BackupFaults.ContinueBroken)
        && listing.FirstOf(newest).Timestamp.Add(FullEvery) > at
            ? [.. listing.ChainOf(newest)]
            : [];

    /// <summary>
    /// The backups to delete, in this order: after a crash at any point, each backup that is left still has its chain.
    /// A chain goes if it ends before a full backup that is itself older than <see cref="Keep"/>.
    /// </summary>
    public IReadOnlyList<BackupEntry> Expired(BackupListing listing, Guid database, DateTimeOffset now)
    {
        var oldestNeeded = listing.Entries.LastOrDefault(entry =>
            IsOwn(entry)
            && entry.Since is null
            && (now - entry.Timestamp.ToTime() > Keep || BackupFaults.PruneYoungChains)
        );
        if (oldestNeeded is null || listing.Unread.Count > 0)
            return [];
        return
        [
            .. listing
                .Entries.Where(entry => !BackupFaults.PruneContinued || IsOwn(entry))
                .GroupBy(entry => listing.FirstOf(entry).Link)
                .Where(chain => chain.All(entry => IsOwn(entry) && entry.Timestamp < oldestNeeded.Timestamp))
                .SelectMany(chain => BackupFaults.PruneOldestFirst ? chain : chain.Reverse()),
        ];

        bool IsOwn(BackupEntry entry) =>
            entry.IsScheduled && (entry.Database == database || BackupFaults.PruneAnyDatabase);
    }

    private static Timestamp MomentOf(BackupJob job) =>
        Timestamp.TryParse(job.Timestamp, out var at) ? at : Timestamp.Zero;
}
