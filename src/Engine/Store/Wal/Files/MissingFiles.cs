namespace GrainDb.Engine.Wal;

/// <summary>Tells a file that is gone from one whose directory is away. See docs/protocols/deleting.md.</summary>
internal static class MissingFiles
{
    /// <summary>
    /// Whether the file's directory lacks it. Only a listing shows both in one call: between two calls the directory
    /// may have come back.
    /// </summary>
    /// <exception cref="IOException">The directory is away, or cannot be read.</exception>
    public static bool IsMissing(this IWalFileSystem files, string path) =>
        !files.FileExists(path)
        && !files
            .ListFiles(Path.GetDirectoryName(path) is { Length: > 0 } directory ? directory : ".")
            .Contains(Path.GetFileName(path), StringComparer.Ordinal);
}
