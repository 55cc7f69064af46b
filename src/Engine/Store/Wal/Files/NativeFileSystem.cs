namespace GrainDb.Engine.Wal;

/// <summary>
/// The operating system's files, with every result checked. On Unix only their owner can use what it creates.
/// </summary>
/// <remarks>
/// <para>
/// Why not the framework's flush: .NET's <c>RandomAccess.FlushToDisk</c> and <c>FileStream.Flush(true)</c> return
/// normally when <c>fsync</c> fails (seen on 10.0.12 by injecting EIO with strace), and a directory cannot be opened
/// through <c>File.OpenHandle</c>. So syncs, allocation, locks and directory handles are system calls here.
/// </para>
/// <para>
/// Linux: <c>fdatasync</c>, <c>fsync</c>, <c>fallocate</c>, <c>flock</c>, <c>rename</c>. macOS:
/// <c>fcntl(F_FULLFSYNC)</c> for both syncs, since its <c>fsync</c> does not reach the medium; allocation by writing
/// zeros. Windows: <c>FlushFileBuffers</c>; names cannot be synced there, NTFS journals them, so
/// <see cref="SyncDirectory"/> does nothing and the last renames before a power cut may be lost together; the lock is a
/// file that no other process can open for writing; a call waits a few seconds for a file that another program uses.
/// </para>
/// </remarks>
internal sealed class NativeFileSystem : IWalFileSystem
{
    private const string LockFileName = "LOCK";

    /// <summary>
    /// Whether the system denies this process a use of a path. It opens nothing, and knows only Linux.
    /// </summary>
    /// <param name="path">A file or directory.</param>
    /// <param name="use">
    /// Any of <c>UserRead</c>, <c>UserWrite</c> and <c>UserExecute</c>, whoever owns the path.
    /// </param>
    public static bool IsDenied(string path, UnixFileMode use) => NativeCalls.IsDenied(path, use);

    /// <inheritdoc/>
    public bool DirectoryExists(string path) => PathStatus.IsDirectory(path);

    /// <inheritdoc/>
    public void CreateDirectory(string path) => NativeCalls.CreateDirectory(path);

    /// <inheritdoc/>
    public void DeleteDirectory(string path) =>
        FilesInUse.Repeat(() => NativeErrors.Run("rmdir", path, Directory.Delete));

    /// <inheritdoc/>
    public IReadOnlyList<string> ListFiles(string directory) => Names("readdir", directory, Directory.GetFiles);

    /// <inheritdoc/>
    public IReadOnlyList<string> ListDirectories(string directory) =>
        Names("readdir", directory, Directory.GetDirectories);

    /// <inheritdoc/>
    public void SyncDirectory(string path) => NativeCalls.SyncDirectory(path);

    /// <inheritdoc/>
    public bool FileExists(string path) => PathStatus.IsFile(path);

    /// <inheritdoc/>
    public IWalFile Create(string path) => NativeFile.Open(path, FileMode.Create, FileAccess.ReadWrite);

    /// <inheritdoc/>
    public IWalFile Open(string path) => NativeFile.Open(path, FileMode.Open, FileAccess.ReadWrite);

    /// <inheritdoc/>
    public IWalFile OpenRead(string path) => NativeFile.Open(path, FileMode.Open, FileAccess.Read);

    /// <inheritdoc/>
    public void Delete(string path) => FilesInUse.Repeat(() => Unlink(path));

    bool IWalFileSystem.TryDelete(string path) => FilesInUse.Try(() => Unlink(path));

    bool IWalFileSystem.TryFillHoles(string path, Func<long> room)
    {
        var holes = NativeCalls.MeasureHoles(path);
        if (holes == 0)
            return true;
        if (holes > room())
            return false;
        using var file = NativeFile.Open(path, FileMode.Open, FileAccess.ReadWrite);
        return file.TryFillHoles();
    }

    /// <inheritdoc/>
    public void Rename(string from, string to) => FilesInUse.Repeat(() => NativeCalls.Rename(from, to));

    /// <inheritdoc/>
    public void Link(string from, string to)
    {
        if (!NativeCalls.TryLink(from, to))
            FileCopy.Make(this, from, to);
    }

    /// <inheritdoc/>
    public long FreeBytes(string directory) => NativeCalls.FreeBytes(Path.GetFullPath(directory));

    /// <inheritdoc/>
    public IDisposable? TryLockDirectory(string directory) =>
        NativeCalls.TryLock(Path.Combine(directory, LockFileName));

    private static void Unlink(string path) => NativeErrors.Run("unlink", path, File.Delete);

    private static string[] Names(string operation, string directory, Func<string, string[]> list)
    {
        var names = NativeErrors.Run(operation, directory, list).Select(p => Path.GetFileName(p)).ToArray();
        Array.Sort(names, StringComparer.Ordinal);
        return names;
    }
}
