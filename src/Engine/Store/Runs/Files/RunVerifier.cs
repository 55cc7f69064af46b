using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Reads every block of runs, for the scrub and for <c>graindb wal verify</c>. It needs no open replica.
/// </summary>
internal static class RunVerifier
{
    /// <summary>The files that a directory's checkpoints name.</summary>
    public static List<RunFile> FilesOf(IWalFileSystem files, string directory) =>
        [.. RunManifest.ReadAll(files, directory).SelectMany(manifest => manifest.Files).DistinctBy(file => file.Id)];

    /// <summary>Returns the damaged files of a directory.</summary>
    /// <param name="files">The disk.</param>
    /// <param name="directory">A replica's directory. A running node may change it meanwhile.</param>
    /// <param name="isChosen">Whether to check a file.</param>
    /// <param name="checkDisk">As for <see cref="ReadTwice"/>; null for a caller that only reports.</param>
    public static IEnumerable<(long Id, WalCorruptionException Damage)> Check(
        IWalFileSystem files,
        string directory,
        Func<RunFile, bool> isChosen,
        Action<IOException>? checkDisk = null
    )
    {
        foreach (var file in FilesOf(files, directory).Where(isChosen))
        {
            if (
                FindDamage(files, Path.Combine(directory, WalFileNames.Run(file.Id)), file, checkDisk) is { } damage
                && FilesOf(files, directory).Exists(still => (still.Id, still.Root) == (file.Id, file.Root))
            )
                yield return (file.Id, damage);
        }
    }

    /// <summary>
    /// A sector that cannot be read is damage too. A file that cannot be opened may only lack a descriptor.
    /// </summary>
    public static WalCorruptionException? AsDamage(Exception exception, string path) =>
        exception switch
        {
            WalCorruptionException damage => damage,
            FileNotFoundException => new(path, 0, "the file is missing"),
            WalIOException { Operation: "pread", IsInUse: false } => new(path, 0, exception.Message),
            _ => null,
        };

    /// <summary>
    /// A bad sector, a volume that is away, and a handle from before a new mount all fail a read alike. So only a
    /// second failure counts as damage: of a file that was opened anew, after the disk has shown that it works.
    /// </summary>
    /// <param name="read">Opens the file, and reads.</param>
    /// <param name="checkDisk">Runs between the attempts, and throws unless the disk works.</param>
    public static T ReadTwice<T>(Func<T> read, Action<IOException> checkDisk)
    {
        try
        {
            return read();
        }
        catch (IOException failure) when (failure is FileNotFoundException or WalIOException { Operation: "pread" })
        {
            checkDisk(failure);
            return read();
        }
    }

    /// <summary>Throws if the directory or its device is away, which would explain the failure of a read.</summary>
    public static void CheckDisk(IWalFileSystem files, string directory, IOException failure)
    {
        _ = files.ListFiles(directory);
        if (failure is FileNotFoundException)
            return;

        // The system's cache may answer every call but the sync of a change.
        var probe = Path.Combine(directory, WalFileNames.Probe);
        try
        {
            files.Create(probe).Dispose();
            files.TryDelete(probe);
            files.SyncDirectory(directory);
        }
        catch (DiskFullException)
        {
            // That is an answer too.
        }
    }

    /// <summary>Tells later openings of the replica that a file is damaged.</summary>
    public static void Mark(IWalFileSystem files, string directory, long id)
    {
        try
        {
            files.Create(Path.Combine(directory, WalFileNames.DamagedRun(id))).Dispose();
            files.SyncDirectory(directory);
        }
        catch (IOException)
        {
            // A reader or the scrub finds the damage again.
        }
    }

    private static WalCorruptionException? FindDamage(
        IWalFileSystem files,
        string path,
        RunFile file,
        Action<IOException>? checkDisk
    )
    {
        try
        {
            return ReadTwice(() => ReadAll(files, path, file), failure => checkDisk?.Invoke(failure));
        }
        catch (Exception exception) when (AsDamage(exception, path) is { } damage)
        {
            return damage;
        }
    }

    private static WalCorruptionException? ReadAll(IWalFileSystem files, string path, RunFile file)
    {
        using var open = files.OpenRead(path);
        foreach (var section in EntriesOf(file.Root))
        {
            section.Filter.ReadFrom(open);
            foreach (
                var version in EntriesOf(section.Handle)
                    .SelectMany(block => EntriesOf(block.Handle))
                    .Where(version => version.IsApart)
            )
                version.Handle.ReadFrom(open);
        }

        var footer = new byte[RunFooter.Bytes];
        open.Read(file.Bytes - footer.Length, footer);
        return footer.SequenceEqual(RunFooter.Of(file.Root))
            ? null
            : new(path, file.Bytes - footer.Length, "the footer is damaged");

        IEnumerable<BlockEntry> EntriesOf(BlockHandle handle) => RunBlock.Of(handle.ReadFrom(open)).Entries();
    }
}
