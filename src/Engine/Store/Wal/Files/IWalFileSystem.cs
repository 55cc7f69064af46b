namespace GrainDb.Engine.Wal;

/// <summary>
/// The file operations that the log, checkpoints and hard states need. All durable state of a replica goes through this
/// interface, so that tests can simulate torn, failed and reordered writes and full disks.
/// </summary>
/// <remarks>
/// Throws <see cref="DiskFullException"/> if there is no space or quota left, and <see cref="WalIOException"/> for
/// every other failed system call. It repeats no write or sync. A file is durable after its sync <b>and</b>, if its
/// name is new, changed or deleted, the sync of its directory. Implementations are thread-safe.
/// </remarks>
internal interface IWalFileSystem
{
    /// <summary>Whether the directory exists. Throws for every error but "no such file".</summary>
    bool DirectoryExists(string path);

    /// <summary>
    /// Creates one directory, whose parent must exist. Does nothing if it exists. It is durable after
    /// <see cref="SyncDirectory"/> of the parent.
    /// </summary>
    void CreateDirectory(string path);

    /// <summary>Deletes an empty directory.</summary>
    void DeleteDirectory(string path);

    /// <summary>The names (not paths) of the files in a directory, in ordinal order.</summary>
    IReadOnlyList<string> ListFiles(string directory);

    /// <summary>The names (not paths) of the directories in a directory, in ordinal order.</summary>
    IReadOnlyList<string> ListDirectories(string directory);

    /// <summary>Makes created, renamed and deleted names in this directory durable.</summary>
    void SyncDirectory(string path);

    /// <summary>Whether the file exists. Throws for every error but "no such file".</summary>
    bool FileExists(string path);

    /// <summary>Creates an empty file. An existing file is truncated.</summary>
    IWalFile Create(string path);

    /// <summary>Opens an existing file for reading and writing.</summary>
    /// <exception cref="FileNotFoundException">It does not exist.</exception>
    IWalFile Open(string path);

    /// <summary>
    /// Opens an existing file for reading. The reader keeps its file even if the name is deleted or replaced.
    /// </summary>
    /// <exception cref="FileNotFoundException">It does not exist.</exception>
    IWalFile OpenRead(string path);

    /// <summary>Deletes a file. Does nothing if it does not exist.</summary>
    void Delete(string path);

    /// <summary>Deletes a file that may as well go later. It need not wait for a file in use.</summary>
    /// <returns>False if the file is in use, and stays.</returns>
    bool TryDelete(string path) => FilesInUse.Try(() => Delete(path));

    /// <summary>
    /// Allocates the holes that a copy has left in a file, and changes none of its bytes. Only Linux finds holes.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="room">Returns how many bytes that may take. It is not called for a file without holes.</param>
    /// <returns>False if there is no room for the holes.</returns>
    bool TryFillHoles(string path, Func<long> room) => true;

    /// <summary>
    /// Atomically renames a file within its directory, replacing an existing one; or a directory, to a free name.
    /// Windows replaces no file that is open, even in this process.
    /// </summary>
    void Rename(string from, string to);

    /// <summary>
    /// Gives a durable file that never changes a second name, which is durable after <see cref="SyncDirectory"/>. The
    /// default makes a copy.
    /// </summary>
    void Link(string from, string to) => FileCopy.Make(this, from, to);

    /// <summary>The free bytes on the volume that contains <paramref name="directory"/>.</summary>
    long FreeBytes(string directory);

    /// <summary>
    /// Takes the exclusive lock of a directory. Disposing the result, or the end of the process, releases it.
    /// </summary>
    /// <returns>Null if another process holds the lock.</returns>
    IDisposable? TryLockDirectory(string directory);
}
