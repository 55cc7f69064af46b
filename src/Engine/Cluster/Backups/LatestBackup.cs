using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Chooses the backup for <c>restore latest</c> (docs/protocols/backups.md). Pure. A store often has several databases:
/// the lost one, its ancestors, abandoned attempts to replace it, and the new cluster.
/// </summary>
internal static class LatestBackup
{
    public const string Name = "latest";

    /// <summary>
    /// Returns the newest backup, or the first that has the request's moment. Its chain may be broken: the restore then
    /// says so, instead of going back to older data without a word.
    /// </summary>
    /// <param name="listing">The store, listed after <paramref name="jobs"/> were read.</param>
    /// <param name="ownDatabase">The database of the cluster that restores.</param>
    /// <param name="request">The restore.</param>
    /// <param name="jobs">The jobs in that cluster's catalog.</param>
    /// <param name="origins">The databases from which it was restored.</param>
    /// <exception cref="GrainDbException">There is none, the choice may be wrong, or it lacks a keyspace.</exception>
    public static BackupEntry Choose(
        BackupListing listing,
        Guid ownDatabase,
        RestoreRequest request,
        IReadOnlyList<BackupJob>? jobs = null,
        IReadOnlyList<BackupOrigin>? origins = null
    )
    {
        if (listing.Entries.Count == 0 && listing.Archived is [_, ..] archived)
            throw Conflict($"this node can read no backup; rehydrate {ArchivedBackup.Describe(archived)} first");
        if (listing.Entries.Count == 0)
            throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.BackupNotFound,
                    listing.Damaged is [.., var damage]
                        ? $"this node finds no backup that it can read: {damage}"
                        : "this node finds no backup; check its option --backups"
                )
            );
        var database = OnlyDatabase(Candidates(listing, ownDatabase, request));
        var all = listing.Entries.Where(entry => entry.Database == database[0].Database).ToList();
        var own = BackupFork.WithoutOtherClusters(all, jobs ?? []);
        database = [.. Prefer(database, own.ToHashSet().Contains)];
        var before = EventualMoment.LastBefore(database, request);
        var chosen = before ?? Of(database);
        LatestBackupChecks.RefuseDamaged(listing, chosen, request, goesBack: before is not null);
        LatestBackupChecks.RefuseArchived(listing, chosen, request, goesBack: before is not null);
        if (
            chosen.Database == ownDatabase
            || (request.Database is null && origins?.Any(origin => origin.Database == chosen.Database) == true)
        )
            LatestBackupChecks.RefuseOutdated(listing, chosen, request, ownDatabase, jobs ?? []);
        LatestBackupChecks.RefuseFork(own, request, line =>
            EventualMoment.LastBefore(line, request) ?? Of(Prefer(line, database.Contains))
        );
        if (before is not null)
            LatestBackupChecks.RefuseHole(own, before, request.At);
        if (request.Keyspace is null)
            RequireAllKeyspaces(chosen, database, request.At);
        return chosen;

        BackupEntry Of(IEnumerable<BackupEntry> backups) =>
            !request.At.IsZero && backups.Where(entry => entry.Timestamp >= request.At).ToList() is [_, ..] later
                ? WithMoment(Prefer(later, listing.IsWhole), request.At)
                : backups.Last();
    }

    /// <summary>Returns a warning that names the archived backups, which the choice has passed over; or null.</summary>
    public static string? WarnOfArchived(BackupListing listing) =>
        listing.Archived is [_, ..] archived
            ? $"latest has passed over what is in the archive tier: {ArchivedBackup.Describe(archived)}"
            : null;

    /// <summary>
    /// An application often creates a deleted keyspace again at once. The newest backup then has the new one, while
    /// the operator wants the old one. Returns a warning that names its last backup; null if there is none.
    /// </summary>
    public static string? WarnOfEarlierKeyspace(BackupListing listing, BackupEntry chosen, string? keyspace)
    {
        if (keyspace is null)
            return null;
        var createdAt = chosen.CreationOf(keyspace).ToTime();
        var earlier = listing
            .DeletedKeyspaces()
            .FirstOrDefault(old =>
                (old.Database, old.Name) == (chosen.DatabaseName, keyspace) && old.CreatedAt < createdAt
            );
        return earlier is null
            ? null
            : $"this keyspace '{keyspace}' was created at {createdAt:u}. Older backups have another one of that name, "
                + $"until {earlier.Until:u}. For that one, restore backup '{earlier.LastBackup}' by its name";
    }

    /// <summary>
    /// Returns a warning that names the last backup with the keys of a keyspace, if the chosen one has only its
    /// definition. Otherwise null.
    /// </summary>
    public static string? WarnOfEarlierKeys(BackupListing listing, BackupEntry chosen, string? keyspace) =>
        keyspace is not null
        && chosen.WithoutKeys.Contains(keyspace)
        && listing.Entries.LastOrDefault(entry =>
            entry.Database == chosen.Database
            && entry.Timestamp < chosen.Timestamp
            && entry.Keyspaces.Except(entry.WithoutKeys, StringComparer.Ordinal).Contains(keyspace)
        )
            is { } last
            ? $"the last earlier backup with keys of '{keyspace}' is '{last.Name}'"
            : null;

    /// <summary>
    /// An operator's backup may lack the history, or keyspaces, so the first scheduled one comes first. But after a
    /// gap in the schedule, only an operator's backup from within the gap may have the moment.
    /// </summary>
    private static BackupEntry WithMoment(IReadOnlyList<BackupEntry> later, Timestamp at)
    {
        var first = Prefer(later, entry => entry.IsScheduled)[0];
        return first.HistoryFrom <= at
            ? first
            : later
                .TakeWhile(entry => !entry.IsScheduled)
                .FirstOrDefault(entry => entry.HistoryFrom <= at && entry.LeftOut is [], first);
    }

    private static IReadOnlyList<BackupEntry> Candidates(BackupListing listing, Guid own, RestoreRequest request)
    {
        var all = listing.Entries;

        // Everything goes into a new cluster, which may have saved its empty keyspaces already.
        IReadOnlyList<BackupEntry> fitting =
        [
            .. all.Where(entry =>
                request.Database is { } named
                    ? entry.DatabaseName == named
                    : request.Keyspace is not null || entry.Database != own
            ),
        ];
        if (fitting.Count == 0)
            throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.BackupNotFound,
                    $"this node finds no backup of {(request.Database is null ? "another" : "that")} database; "
                        + $"check its option --backups. It finds {Describe(all)}"
                        + (
                            listing.Archived is []
                                ? ""
                                : $"; and, archived, {ArchivedBackup.Describe(listing.Archived)}"
                        )
                )
            );
        if (request.Keyspace is { } keyspace)
            fitting = Prefer(fitting, entry => entry.Keyspaces.Contains(keyspace));
        if (!request.At.IsZero)
            fitting = Prefer(fitting, entry => entry.CreatedAt <= request.At);

        // A database that was restored has chosen its own past over that of its ancestors.
        var origins = fitting.LastOrDefault(entry => entry.Database == own)?.RestoredFrom ?? [];
        return
        [
            .. fitting.Where(entry =>
                origins.All(origin => origin.Database != entry.Database || origin.Database == own)
            ),
        ];
    }

    /// <summary>
    /// A database gives way only to one that was restored from it with all that it has saved. After a drill, or a
    /// restore of an earlier moment, each has writes that the other lacks.
    /// </summary>
    private static List<BackupEntry> OnlyDatabase(IReadOnlyList<BackupEntry> candidates)
    {
        var restored = candidates.SelectMany(entry => entry.RestoredFrom).ToLookup(origin => origin.Database);
        var left = candidates
            .GroupBy(entry => entry.Database)
            .Where(backups =>
                backups.Last() is var newest && restored[backups.Key].All(origin => origin.At < newest.Timestamp)
            )
            .ToList();
        return left is [var only]
            ? [.. only]
            : throw Conflict(
                "several databases have backups here, and none continues all others; "
                    + $"name one in database (--database): {Describe(left.SelectMany(backups => backups))}"
            );
    }

    private static string Describe(IEnumerable<BackupEntry> entries) =>
        string.Join(
            "; ",
            entries
                .GroupBy(entry => entry.DatabaseName, StringComparer.Ordinal)
                .Select(backups =>
                    $"{backups.Key}, saved from {backups.First().Timestamp.ToTime():u} "
                    + $"to {backups.Last().Timestamp.ToTime():u} with {backups.Sum(entry => entry.Bytes)} bytes"
                )
        );

    /// <summary>
    /// The caller has not seen the backup, and expects everything. A restore notices a deleted keyspace only within
    /// one chain, and the backup before the moment may belong to another.
    /// </summary>
    private static void RequireAllKeyspaces(BackupEntry chosen, IEnumerable<BackupEntry> backups, Timestamp at)
    {
        if (chosen.LeftOut is [var leftOut, ..])
            throw Conflict($"backup '{chosen.Name}' leaves out keyspace '{leftOut}'; name it or another backup");
        if (chosen.Timestamp <= at || backups.LastOrDefault(entry => entry.Timestamp < at) is not { } previous)
            return;
        var known = chosen
            .Keyspaces.Where((_, index) => chosen.KeyspacesCreatedAt[index] <= at)
            .Concat(previous.Deleted);
        if (previous.Keyspaces.Except(known, StringComparer.Ordinal).FirstOrDefault() is { } deleted)
            throw Conflict(
                $"keyspace '{deleted}' may have existed at that moment, but was deleted before the next backup; "
                    + $"restore it, or everything, from backup '{previous.Name}' without at. "
                    + "The other keyspaces can be restored to this moment one by one"
            );
    }

    private static GrainDbException Conflict(string detail) =>
        new(Failure.NotApplied(ErrorCode.BackupConflict, detail));

    private static IReadOnlyList<BackupEntry> Prefer(IReadOnlyList<BackupEntry> all, Func<BackupEntry, bool> fits) =>
        all.Any(fits) ? [.. all.Where(fits)] : all;
}
