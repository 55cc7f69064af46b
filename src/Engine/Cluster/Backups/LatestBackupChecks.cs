using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Refuses the choice of <see cref="LatestBackup"/> where it may be wrong (docs/protocols/backups.md). A restore of old
/// or foreign data looks like any other, so nobody would notice. Each refusal names the backups, and a restore by name
/// does not come here. Pure.
/// </summary>
internal static class LatestBackupChecks
{
    /// <summary>A file without a readable manifest tells its time only by its name.</summary>
    /// <param name="listing">The store.</param>
    /// <param name="chosen">The choice among the readable backups.</param>
    /// <param name="request">The restore.</param>
    /// <param name="goesBack">Whether the choice is that of <see cref="EventualMoment"/>.</param>
    public static void RefuseDamaged(BackupListing listing, BackupEntry chosen, RestoreRequest request, bool goesBack)
    {
        var (from, to) = BetterTimes(listing, chosen, request.At, goesBack);
        var damaged = listing
            .DamagedNames.Where(name =>
                BackupSchedule.TimeIn(name)?.ToUnixTimeMilliseconds() is { } time && time >= from && time <= to
            )
            .ToList();
        if (damaged.Count > 0)
            throw Refusal(
                ErrorCode.BackupDamaged,
                $"backup '{damaged[^1]}' may be the one that you want, but it is damaged"
                    + (damaged.Count > 1 ? $", and so are {damaged.Count - 1} more from '{damaged[0]}' on" : "")
                    + $". Copy the files again, or name '{chosen.Name}', which is the nearest one that can be read"
            );
    }

    /// <summary>The same for backups in an archive tier.</summary>
    /// <inheritdoc cref="RefuseDamaged" path="/param"/>
    public static void RefuseArchived(BackupListing listing, BackupEntry chosen, RestoreRequest request, bool goesBack)
    {
        var (from, to) = BetterTimes(listing, chosen, request.At, goesBack);
        var wanted = listing
            .Archived.Where(backup => backup.Time.ToUnixTimeMilliseconds() is var time && time >= from && time <= to)
            .ToList();
        if (wanted.Count > 0)
            throw Refusal(
                ErrorCode.BackupConflict,
                $"the backup that you want may be in the archive tier. Rehydrate {ArchivedBackup.Describe(wanted)}, "
                    + $"or name '{chosen.Name}', which is the nearest one that can be read"
            );
    }

    /// <summary>The cluster knows its last backup. If this node's store lacks it, that is another store.</summary>
    /// <param name="listing">The store, listed after <paramref name="jobs"/> were read.</param>
    /// <param name="chosen">The choice in that store. It is of the cluster's own database, or of an origin.</param>
    /// <param name="request">The restore.</param>
    /// <param name="own">The cluster's database.</param>
    /// <param name="jobs">The jobs of the catalog.</param>
    public static void RefuseOutdated(
        BackupListing listing,
        BackupEntry chosen,
        RestoreRequest request,
        Guid own,
        IReadOnlyList<BackupJob> jobs
    )
    {
        // A backup after the moment has that moment, or else the restore fails.
        if (!request.At.IsZero && chosen.Timestamp >= request.At)
            return;

        // If the store goes on beyond the moment, its own backups tell whether one is missing before it.
        var stored = listing.Entries.Where(entry => entry.Database == own).ToList();
        if (!request.At.IsZero && stored.Exists(entry => entry.IsScheduled && entry.Timestamp > request.At))
            return;
        var successes = jobs.Where(job => job is { Kind: BackupJobKind.Backup, State: BackupJobState.Done })
            .OrderBy(BackupSchedule.MomentOf)
            .ToList();
        if (request.Keyspace is { } name && chosen.Keyspaces.Contains(name))
            Require(successes.FindLast(job => job.Keyspaces.Contains(name)), entry => entry.Keyspaces.Contains(name));
        if (chosen.Database == own)
            Require(successes.LastOrDefault(), _ => true);

        void Require(BackupJob? last, Func<BackupEntry, bool> fits)
        {
            if (
                last is not null
                && !stored.Exists(entry => entry.Timestamp >= BackupSchedule.MomentOf(last) && fits(entry))
            )
                throw Refusal(
                    ErrorCode.BackupConflict,
                    $"node {last.Node} has taken backup '{last.Backup}', but this node's store has neither that one "
                        + "nor a later one. Ask that node, and compare the option --backups of both. "
                        + $"To restore the older data that this store has, name '{chosen.Name}'"
                );
        }
    }

    /// <summary>
    /// The choice of <see cref="EventualMoment"/> may go back any distance. So no backup must be missing between it and
    /// the first scheduled one after the moment.
    /// </summary>
    /// <param name="database">The backups of the chosen database, the oldest first.</param>
    /// <param name="chosen">The last one before the moment.</param>
    /// <param name="at">The moment.</param>
    public static void RefuseHole(List<BackupEntry> database, BackupEntry chosen, Timestamp at)
    {
        if (
            database.Find(entry => entry.IsScheduled && entry.Timestamp > at) is { } next
            && next.Follows > chosen.Timestamp
            && !database.Exists(entry => entry.Timestamp == next.Follows)
        )
            throw Refusal(
                ErrorCode.BackupConflict,
                $"this node's store lacks backups between '{chosen.Name}' and '{next.Name}', and one of them may be "
                    + $"nearer to that moment. To restore the older data that this store has, name '{chosen.Name}'"
            );
    }

    /// <summary>Nothing in a backup tells a third cluster which of the two was the real one.</summary>
    /// <param name="database">The backups of the chosen database, the oldest first.</param>
    /// <param name="request">The restore.</param>
    /// <param name="choose">Returns the choice among the backups of one cluster.</param>
    public static void RefuseFork(
        IEnumerable<BackupEntry> database,
        RestoreRequest request,
        Func<IReadOnlyList<BackupEntry>, BackupEntry> choose
    )
    {
        if (BackupFork.Find(database) is not { } fork || (!request.At.IsZero && request.At <= fork.After))
            return;
        throw Refusal(
            ErrorCode.BackupConflict,
            $"two clusters have saved database {fork.One[0].DatabaseName} side by side since {fork.After.ToTime():u}, "
                + "so one of them was started from a copy of the other's disks. Name the backup of the right one: "
                + $"'{choose(fork.One).Name}' or '{choose(fork.Other).Name}'"
        );
    }

    /// <summary>The times at which a backup would have been chosen instead, in the milliseconds of a name.</summary>
    private static (long From, long To) BetterTimes(
        BackupListing listing,
        BackupEntry chosen,
        Timestamp at,
        bool goesBack
    )
    {
        var own = chosen.Timestamp.Milliseconds;
        if (goesBack)
            return (own + 1, at.Milliseconds); // the choice is the last backup before the moment
        if (!at.IsZero && chosen.Timestamp >= at)
            return (at.Milliseconds, own - 1); // the choice is the first backup that has the moment
        return (own + 1, NextScheduled(listing, chosen).Milliseconds);
    }

    /// <summary>A later backup that was not chosen lacks the keyspace, and so do those after it.</summary>
    private static Timestamp NextScheduled(BackupListing listing, BackupEntry chosen) =>
        listing
            .Entries.FirstOrDefault(entry =>
                entry.Database == chosen.Database && entry.Timestamp > chosen.Timestamp && entry.IsScheduled
            )
            ?.Timestamp
        ?? Timestamp.Max;

    private static GrainDbException Refusal(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));
}
