using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Two clusters that have saved one database side by side, because one was started from a copy of the other's disks
/// (docs/protocols/backups.md). Pure.
/// <para>
/// Each backup names the one that it <see cref="BackupEntry.Follows"/> in its cluster's catalog. A backup passes over
/// others also when disks were put back, or when a job failed after its file was complete. But then no later backup
/// follows one that was passed over. If one does, both clusters were running.
/// </para>
/// </summary>
/// <param name="After">Up to this moment, the backups of both clusters agree.</param>
/// <param name="LastSeenAt">The last backup that has shown both to be running.</param>
/// <param name="One">The backups of one cluster, the oldest first.</param>
/// <param name="Other">Those of the other.</param>
internal sealed record BackupFork(
    Timestamp After,
    Timestamp LastSeenAt,
    IReadOnlyList<BackupEntry> One,
    IReadOnlyList<BackupEntry> Other
)
{
    /// <summary>Returns null if the backups have no such fork.</summary>
    /// <param name="backups">Those of one database, the oldest first.</param>
    public static BackupFork? Find(IEnumerable<BackupEntry> backups) =>
        backups.GroupBy(entry => entry.IsScheduled).Select(kind => FindIn([.. kind])).MaxBy(fork => fork?.LastSeenAt);

    /// <summary>
    /// A cluster that is one side of a fork knows its side, because its catalog has the last backup there. Returns the
    /// backups without those of the other sides. A fork that the jobs do not decide stays in them.
    /// </summary>
    public static List<BackupEntry> WithoutOtherClusters(List<BackupEntry> backups, IReadOnlyList<BackupJob> jobs)
    {
        var known = jobs.Where(job => job is { Kind: BackupJobKind.Backup, State: BackupJobState.Done })
            .Select(BackupSchedule.LinkOf)
            .ToHashSet();
        while (Find(backups) is { } fork)
        {
            var (one, other) = (fork.One.Except(fork.Other).ToHashSet(), fork.Other.Except(fork.One).ToHashSet());
            if (IsOwn(one) == IsOwn(other))
                break;
            var foreign = IsOwn(one) ? other : one;
            backups = backups.FindAll(entry => !foreign.Contains(entry));
        }

        return backups;

        bool IsOwn(HashSet<BackupEntry> side) => side.Any(entry => known.Contains(entry.Link));
    }

    private static BackupFork? FindIn(List<BackupEntry> backups)
    {
        var (after, passing, passed) = (Timestamp.Max, (BackupEntry?)null, (BackupEntry?)null);
        var momentOf = backups.ToLookup(entry => entry.Link, entry => entry.Timestamp);
        for (var index = 0; index < backups.Count; index++)
        {
            var followed = FollowedBy(backups[index]);
            for (var other = index - 1; !followed.IsZero && other >= 0 && backups[other].Timestamp > followed; other--)
            {
                if (FollowedBy(backups[other]) is not { IsZero: false } earlier || earlier >= followed)
                    continue;
                (after, passing, passed) = (earlier < after ? earlier : after, backups[other], backups[index]);
            }
        }

        return passed is null ? null : new(after, passed.Timestamp, LineOf(passing!), LineOf(passed));

        // A manifest of 0.5.0 names that backup only if it is a scheduled one, and continues it.
        Timestamp FollowedBy(BackupEntry entry) =>
            entry is { Follows.IsZero: true, Since: { } since, IsScheduled: true }
                ? momentOf[since].FirstOrDefault()
                : entry.Follows;

        List<BackupEntry> LineOf(BackupEntry member)
        {
            HashSet<Timestamp> earlier = [member.Timestamp],
                later = [member.Timestamp];
            foreach (var entry in Enumerable.Reverse(backups).Where(entry => earlier.Contains(entry.Timestamp)))
                earlier.Add(FollowedBy(entry));
            foreach (var entry in backups.Where(entry => later.Contains(FollowedBy(entry))))
                later.Add(entry.Timestamp);
            return backups.FindAll(entry => earlier.Contains(entry.Timestamp) || later.Contains(entry.Timestamp));
        }
    }
}
