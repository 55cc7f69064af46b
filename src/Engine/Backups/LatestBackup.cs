using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Chooses the backup for <c>restore latest</c>. Pure. A store often has several databases: the lost one, and the new
/// cluster, whose schedule has saved its empty keyspaces before the operator restores.
/// </summary>
internal static class LatestBackup
{
    public const string Name = "latest";

    /// <summary>
    /// Returns the newest backup, or the first that has the request's moment. Its chain may be broken: the restore then
    /// says so, instead of going back to older data without a word.
    /// </summary>
    /// <exception cref="GrainDbException">There is none, or several databases fit.</exception>
    public static BackupEntry Choose(BackupListing listing, Guid ownDatabase, RestoreRequest request)
    {
        if (listing.Entries.Count == 0)
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.BackupNotFound, "this node finds no backup; check its option --backups")
            );
        var withKeys = listing.Entries.Where(entry => entry.HasKeys).Select(entry => entry.Database).ToHashSet();
        var fitting = Prefer(listing.Entries, entry => withKeys.Contains(entry.Database));
        if (request.Keyspace is { } keyspace)
            fitting = Prefer(fitting, entry => entry.Keyspaces.Contains(keyspace));
        if (!request.At.IsZero)
            fitting = Prefer(fitting, entry => entry.CreatedAt <= request.At);

        // Everything goes into a new cluster, and one keyspace usually back into its own.
        fitting = Prefer(fitting, entry => (entry.Database == ownDatabase) == (request.Keyspace is not null));
        var databases = fitting.GroupBy(entry => entry.Database).OrderBy(backups => backups.Last().Timestamp).ToList();
        if (databases is [.., var other, var last] && other.Last().Timestamp > last.First().CreatedAt)
            throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.BackupConflict,
                    "several databases that ran at the same time have backups here; "
                        + $"name one, such as '{Of(last).Name}' or '{Of(other).Name}'"
                )
            );
        return Of(databases[^1]);

        // An operator's backup may lack the history, or keyspaces.
        BackupEntry Of(IEnumerable<BackupEntry> backups) =>
            !request.At.IsZero && backups.Where(entry => entry.Timestamp >= request.At).ToList() is [_, ..] later
                ? Prefer(Prefer(later, listing.IsWhole), entry => entry.IsScheduled)[0]
                : backups.Last();
    }

    private static IReadOnlyList<BackupEntry> Prefer(IReadOnlyList<BackupEntry> all, Func<BackupEntry, bool> fits) =>
        all.Any(fits) ? [.. all.Where(fits)] : all;
}
