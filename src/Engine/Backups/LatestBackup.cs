using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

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
    /// <exception cref="GrainDbException">There is none, several databases fit, or it lacks a keyspace.</exception>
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
            throw Conflict(
                "several databases that ran at the same time have backups here; "
                    + $"name one, such as '{Of(last).Name}' or '{Of(other).Name}'"
            );
        var chosen = Of(databases[^1]);
        if (request.Keyspace is null)
            RequireAllKeyspaces(chosen, databases[^1], request.At);
        return chosen;

        // An operator's backup may lack the history, or keyspaces.
        BackupEntry Of(IEnumerable<BackupEntry> backups) =>
            !request.At.IsZero && backups.Where(entry => entry.Timestamp >= request.At).ToList() is [_, ..] later
                ? Prefer(Prefer(later, listing.IsWhole), entry => entry.IsScheduled)[0]
                : backups.Last();
    }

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
        var known = chosen.Keyspaces.Where((_, index) => chosen.KeyspacesCreatedAt[index] <= at);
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
