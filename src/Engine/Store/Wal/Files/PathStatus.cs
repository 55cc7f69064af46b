namespace GrainDb.Engine.Wal;

/// <summary>
/// What a path names. False means that the system said "no such file", or that the path names something else. Every
/// other error throws <see cref="WalIOException"/>. The <c>Exists</c> of .NET return false after any error, so they
/// take a failing disk for an empty one.
/// </summary>
internal static class PathStatus
{
    private const FileAttributes NotFound = (FileAttributes)(-1);

    public static bool Exists(string path) => AttributesOf(path) is not null;

    /// <summary>A link whose target cannot be reached counts as a file: opening it reports why.</summary>
    public static bool IsFile(string path) => AttributesOf(path)?.HasFlag(FileAttributes.Directory) == false;

    /// <summary>Throws for a link whose target cannot be reached: it may lead to a volume that is away.</summary>
    public static bool IsDirectory(string path) =>
        AttributesOf(path) switch
        {
            null => false,
            { } found when found.HasFlag(FileAttributes.Directory) => true,
            { } found => found.HasFlag(FileAttributes.ReparsePoint) && NativeErrors.Run("stat", path, LeadsToDirectory),
        };

    /// <summary>
    /// For a search in places that may belong to other users, such as <c>lost+found</c> beside the nodes' directories.
    /// </summary>
    public static bool UnlessDenied(Func<bool> finds)
    {
        try
        {
            return finds();
        }
        catch (WalIOException exception) when (exception.IsDenied)
        {
            return false;
        }
    }

    private static FileAttributes? AttributesOf(string path) => NativeErrors.Run("stat", path, ReadAttributes);

    // .NET drops the error when it follows a link.
    private static bool LeadsToDirectory(string link) =>
        ReadAttributes(new FileInfo(link).ResolveLinkTarget(returnFinalTarget: true)?.FullName ?? link)
            ?.HasFlag(FileAttributes.Directory)
        ?? throw new IOException("the target of the link is missing");

    private static FileAttributes? ReadAttributes(string path)
    {
        // FileInfo needs no exception for ENOENT and ENOTDIR. But on Windows it says the same of ERROR_NOT_READY.
        if (!OperatingSystem.IsWindows())
            return new FileInfo(path).Attributes is not NotFound and var found ? found : null;
        try
        {
            return File.GetAttributes(path);
        }
        catch (IOException exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }
}
