using GrainDb.Engine.Wal;

namespace GrainDb.Grains.Node;

/// <summary>
/// Finds paths of a node that this process may not use, as after a run as another user. Without this check an idle
/// range would show them at its first request, and the directory of backups at the first backup. Blocks.
/// </summary>
/// <param name="isDenied">As <see cref="NativeFileSystem.IsDenied"/>.</param>
internal sealed class FilePermissions(Func<string, UnixFileMode, bool> isDenied)
{
    private const UnixFileMode ReadAndWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode All = ReadAndWrite | UnixFileMode.UserExecute;

    public static FilePermissions OfProcess { get; } = new(NativeFileSystem.IsDenied);

    /// <summary>Returns what is wrong with a node's directory; null if nothing is, or if it does not exist.</summary>
    public string? CheckNode(string directory) => Check(directory, IsOwn);

    /// <summary>Returns what is wrong with some entries of a directory and all below them; otherwise null.</summary>
    public string? Check(string directory, Func<string, bool> includes) =>
        DeniedIn(directory, includes).Order(StringComparer.Ordinal).ToList() is [var first, ..] denied
            ? $"user {Environment.UserName} may not read or write {first}"
                + (denied.Count > 1 ? $" and {denied.Count - 1} more" : "")
                + $"; if the node ran as another user, repair all with: chown -R {Environment.UserName} {directory}"
                + " (otherwise look at the mode, and whether the mount is read-only)"
            : null;

    /// <summary>
    /// Returns why no backup can be written to a directory, which the first one creates; otherwise null.
    /// </summary>
    public string? CheckBackups(string directory)
    {
        var nearest = directory;
        while (!Path.Exists(nearest) && Path.GetDirectoryName(nearest) is { } parent)
            nearest = parent;
        return !Directory.Exists(nearest) ? $"{nearest} is no directory"
            : isDenied(nearest, All) ? $"user {Environment.UserName} may not read or write {nearest}"
            : null;
    }

    /// <summary>A node's directory can have entries of others, such as <c>lost+found</c>.</summary>
    private static bool IsOwn(string path) =>
        Path.GetFileName(path) is "LOCK" or "ranges" or "hints" or "cluster"
        || Path.GetExtension(path) is ".json" or ".jsonl";

    /// <summary>Any directory can be a mount of its own, and nothing reads a replica that was put aside.</summary>
    private static bool IsUsed(string path) => Path.GetFileName(path) is not ("lost+found" or "replica.damaged");

    /// <summary>The small files are replaced by a rename, and never written in place.</summary>
    private static UnixFileMode UseOf(string file) =>
        Path.GetExtension(file) is ".json" or ".pem" or ".tmp" ? UnixFileMode.UserRead : ReadAndWrite;

    private IEnumerable<string> DeniedIn(string directory, Func<string, bool> includes) =>
        isDenied(directory, All)
            ? [directory]
            : EntriesOf(directory)
                .Where(includes)
                .SelectMany(path =>
                    Directory.Exists(path) ? DeniedIn(path, IsUsed)
                    : isDenied(path, UseOf(path)) ? [path]
                    : []
                );

    private static string[] EntriesOf(string directory)
    {
        try
        {
            return Directory.GetFileSystemEntries(directory);
        }
        catch (IOException)
        {
            return []; // whoever opens it reports a failing disk, and the other ranges still serve
        }
    }
}
