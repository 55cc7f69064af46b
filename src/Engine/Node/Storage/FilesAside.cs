using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>
/// Keeps files that may have the only copy of some writes, in a directory beside that of their replica. Only an
/// operator deletes them.
/// </summary>
internal sealed class FilesAside(NodeStorage storage, string rangesDirectory, Func<Guid> newId, ILogger logger)
{
    private IWalFileSystem Files => storage.Files;

    /// <summary>Where the files of a replica stay that was set aside.</summary>
    public string PathOf(RangeId range, Guid replica) => $"{storage.DirectoryOf(range)}.aside-{replica:N}";

    /// <summary>
    /// Whether <see cref="NodeStorage.TrySetAside"/> has moved a replica's files, and none are in their place.
    /// </summary>
    public bool HasAllOf(RangeId range, Guid replica) =>
        Files.DirectoryExists(PathOf(range, replica)) && !storage.IsThere(storage.DirectoryOf(range));

    /// <summary>
    /// Gives the runs of a replica second names, under which only an operator deletes them. That includes the sound
    /// ones: they have the states that a damaged block may have replaced, and a small file may cover all keys.
    /// </summary>
    /// <returns>Their new directory.</returns>
    public string KeepRuns(RangeId range)
    {
        var aside = PathOf(range, newId());
        Keep(range, name => WalFileNames.TryParseRun(name, out _), aside);
        return aside;
    }

    /// <summary>
    /// The same for the files that damage has put aside in a replica which will never get its vote back. No other
    /// replica has their records. Idempotent.
    /// </summary>
    public void KeepDamaged(RangeId range)
    {
        var directory = storage.DirectoryOf(range);
        if (
            storage.FindReplica(range) is not { } entry
            || !storage.IsThere(directory)
            || !LogDiscard.HasAside(Files, directory)
        )
            return;
        var aside = PathOf(range, entry.Id);
        Keep(range, WalFileNames.IsAside, aside);
        NodeStorageLog.AsideKept(logger, range, aside);
    }

    /// <summary>
    /// Moves what a salvage has put aside out of the directory of an eventual replica, which a move would delete.
    /// </summary>
    public void MoveSalvagedOut(RangeId range)
    {
        var directory = storage.DirectoryOf(range);
        if (!LogDiscard.HasAside(Files, directory))
            return;
        var aside = PathOf(range, newId());
        Keep(range, WalFileNames.IsAside, aside);
        NodeStorageLog.AsideKept(logger, range, aside);
        foreach (var name in Files.ListFiles(directory).Where(WalFileNames.IsAside))
            Files.Delete(Path.Combine(directory, name));
        Files.SyncDirectory(directory);
    }

    private void Keep(RangeId range, Func<string, bool> isKept, string aside)
    {
        Files.CreateDirectory(aside);
        foreach (var name in Files.ListFiles(storage.DirectoryOf(range)).Where(isKept))
        {
            Files.Delete(Path.Combine(aside, name)); // an interrupted call may have left half a copy
            Files.Link(Path.Combine(storage.DirectoryOf(range), name), Path.Combine(aside, name));
        }

        Files.SyncDirectory(aside);
        Files.SyncDirectory(rangesDirectory);
    }
}
