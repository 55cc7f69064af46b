using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Puts a log aside that <see cref="LogSalvage"/> cannot mend, so that the next opening creates an empty one. The
/// steps: (1) Durably write a mark. (2) Rename every file of the log and its checkpoints. If the files of an earlier
/// discard are still there, delete the files instead: that discard left an empty log, so they contain only what other
/// replicas have sent since. The mark records which of both. (3) The next opening durably creates the first segment,
/// and (4) durably deletes the mark before the first append.
/// <para>
/// A crash before step 1 leaves the damaged log. While the mark exists, each opening repeats steps 2 to 4, so no file
/// of the old log is ever read. The renamed files stay until <see cref="DropAside"/>, because they may hold the last
/// copy of some data.
/// </para>
/// </summary>
internal static class LogDiscard
{
    // Arguments of the mark.
    private const ulong Delete = 0;
    private const ulong PutAside = 1;

    private static ReadOnlySpan<byte> Magic => "GRDBDSC\n"u8;

    public static string PathIn(string directory) => Path.Combine(directory, WalFileNames.Discard);

    /// <summary>Does steps 1 and 2.</summary>
    /// <exception cref="DiskFullException">There is no space for the mark, and nothing has happened.</exception>
    public static void Run(IWalFileSystem fileSystem, string directory, RangeId range, Guid incarnation)
    {
        var argument = fileSystem.ListFiles(directory).Any(WalFileNames.IsDiscarded) ? Delete : PutAside;
        IntentFile.Write(fileSystem, PathIn(directory), Magic, range, incarnation, argument);
        RemoveAll(fileSystem, directory, argument);
    }

    /// <summary>Repeats step 2 if there is a mark. The caller must have synced the directory.</summary>
    /// <returns>Whether there is a mark. The caller must then create the log and call <see cref="End"/>.</returns>
    public static bool ContinuePending(SegmentFiles files, RangeId range, Guid incarnation)
    {
        var path = PathIn(files.Directory);
        if (files.FileSystem.IsMissing(path))
            return false;
        RemoveAll(
            files.FileSystem,
            files.Directory,
            IntentFile.Read(files.FileSystem, path, Magic, range, incarnation)
        );
        return true;
    }

    /// <summary>Does step 4.</summary>
    public static void End(SegmentFiles files)
    {
        files.FileSystem.Delete(PathIn(files.Directory));
        files.FileSystem.SyncDirectory(files.Directory);
    }

    /// <summary>Whether a discard or a salvage has put files aside.</summary>
    public static bool HasAside(IWalFileSystem fileSystem, string directory) =>
        fileSystem.ListFiles(directory).Any(WalFileNames.IsAside);

    /// <summary>Deletes the files that were put aside, once the replica has all data again. Idempotent.</summary>
    public static void DropAside(SegmentFiles files)
    {
        foreach (var name in files.FileSystem.ListFiles(files.Directory).Where(WalFileNames.IsAside))
            files.Leftovers.Delete(Path.Combine(files.Directory, name));
        files.FileSystem.SyncDirectory(files.Directory);
    }

    private static void RemoveAll(IWalFileSystem fileSystem, string directory, ulong argument)
    {
        foreach (var name in fileSystem.ListFiles(directory).Where(WalFileNames.IsPartOfLog))
        {
            var path = Path.Combine(directory, name);
            if (argument == PutAside && !WalFileNames.IsTemporary(name))
                fileSystem.Rename(path, Path.Combine(directory, WalFileNames.Aside(name)));
            else
                fileSystem.Delete(path);
        }

        fileSystem.SyncDirectory(directory);
    }
}
