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
    public static IEnumerable<(long Id, WalCorruptionException Damage)> Check(
        IWalFileSystem files,
        string directory,
        Func<RunFile, bool> isChosen
    )
    {
        foreach (var file in FilesOf(files, directory).Where(isChosen))
        {
            if (
                FindDamage(files, Path.Combine(directory, WalFileNames.Run(file.Id)), file) is { } damage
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

    private static WalCorruptionException? FindDamage(IWalFileSystem files, string path, RunFile file)
    {
        try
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

            IEnumerable<BlockEntry> EntriesOf(BlockHandle handle) => new RunBlock(handle.ReadFrom(open)).Entries();
        }
        catch (Exception exception) when (AsDamage(exception, path) is { } damage)
        {
            return damage;
        }
    }
}
