namespace GrainDb.Engine.Wal;

/// <summary>
/// The exclusive lock of a data directory: an operating system lock (<c>flock</c>) on a file <c>LOCK</c>. It ends with
/// the process, also after a crash. The file stays and has no meaning by itself.
/// </summary>
internal sealed class DirectoryLock : IDisposable
{
    private readonly IDisposable _handle;

    private DirectoryLock(string directory, IDisposable handle)
    {
        Directory = directory;
        _handle = handle;
    }

    /// <summary>The locked directory.</summary>
    public string Directory { get; }

    /// <summary>Takes the lock. If the directory is missing, creates it durably.</summary>
    /// <exception cref="DirectoryLockedException">Another process holds the lock.</exception>
    public static DirectoryLock Acquire(IWalFileSystem fileSystem, string directory)
    {
        DurableDirectory.Create(fileSystem, directory);
        var handle = fileSystem.TryLockDirectory(directory) ?? throw new DirectoryLockedException(directory);
        return new(directory, handle);
    }

    /// <summary>Releases the lock.</summary>
    public void Dispose() => _handle.Dispose();
}
