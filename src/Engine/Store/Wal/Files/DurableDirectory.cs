namespace GrainDb.Engine.Wal;

/// <summary>Creates directories so that they survive a crash.</summary>
internal static class DurableDirectory
{
    /// <summary>
    /// Creates a directory with its missing parents, and makes their names durable. An existing parent's name is synced
    /// too, because the process that created it may have been killed before it synced the name.
    /// </summary>
    public static void Create(IWalFileSystem fileSystem, string directory)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        if (fileSystem.DirectoryExists(directory))
            return;
        if (Parent(directory) is { Length: > 0 } parent)
        {
            if (fileSystem.DirectoryExists(parent))
                SyncEntry(fileSystem, parent);
            else
                Create(fileSystem, parent);
        }

        fileSystem.CreateDirectory(directory);
        SyncEntry(fileSystem, directory);
    }

    /// <summary>Makes the name of an existing directory durable.</summary>
    internal static void SyncEntry(IWalFileSystem fileSystem, string directory)
    {
        var parent = Parent(directory);
        if (parent is not null)
            fileSystem.SyncDirectory(parent.Length == 0 ? "." : parent);
    }

    // Null for a root.
    private static string? Parent(string directory) =>
        Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(directory));
}
