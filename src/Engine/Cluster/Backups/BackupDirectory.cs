using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Backups;

/// <summary>
/// The backups in one directory. Callers give names, never paths, and a name reaches only the file <c>NAME.backup</c>
/// here. A file gets this name when it is whole and durable. Blocks.
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="path">The directory. The first backup creates it.</param>
internal sealed class BackupDirectory(IWalFileSystem files, string path) : IBackupStore
{
    /// <summary>The longest name.</summary>
    public const int MaxNameLength = 100;

    /// <summary>The end of the name of every backup's file.</summary>
    public const string Extension = ".backup";

    /// <summary>EPERM, EACCES, EINVAL, EROFS, and ENOTSUP of macOS and Linux. Windows syncs no directories.</summary>
    private static readonly int[] LastingRefusals = [1, 13, 22, 30, 45, 95];

    /// <summary>Whether a backup may have this name.</summary>
    public static bool IsName(string name) =>
        name is { Length: > 0 and <= MaxNameLength }
        && char.IsAsciiLetterOrDigit(name[0])
        && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.');

    /// <summary>The names of the files that are named like backups.</summary>
    public IEnumerable<string> Names() =>
        files.DirectoryExists(path) ? files.ListFiles(path).Select(NameOf).OfType<string>() : [];

    /// <summary>The backup that a file is named like; null for another file.</summary>
    internal static string? NameOf(string file) =>
        file.EndsWith(Extension, StringComparison.Ordinal) && IsName(file[..^Extension.Length])
            ? file[..^Extension.Length]
            : null;

    /// <summary>Whether the name is taken.</summary>
    public bool Contains(string name) => files.FileExists(PathOf(name));

    /// <summary>Reads the manifest of a backup.</summary>
    /// <exception cref="InvalidDataException">It is damaged.</exception>
    public BackupFile Open(string name) => new(files, PathOf(name));

    /// <summary>Returns a backup and all that it continues, the newest first.</summary>
    /// <exception cref="InvalidDataException">One of them is missing, or its manifest is damaged.</exception>
    public IReadOnlyList<BackupFile> ChainOf(BackupFile newest) => BackupChain.Of(newest, this.Find);

    /// <summary>Begins a backup under a temporary name.</summary>
    public BackupWriter Begin(Guid id)
    {
        if (!files.DirectoryExists(path))
            DurableDirectory.Create(files, path);
        else if (!Names().Any())
            SyncOwnName();
        return new(new FileSink(files.Create(TemporaryPathOf(id))));
    }

    /// <summary>Gives a finished backup its name, durably.</summary>
    /// <exception cref="IOException">The name is taken.</exception>
    public void Publish(Guid id, string name)
    {
        if (!files.IsMissing(PathOf(name)))
            throw new IOException($"{name}{Extension} was created meanwhile");
        files.Rename(TemporaryPathOf(id), PathOf(name));
        files.SyncDirectory(path);
    }

    /// <summary>Deletes the file of a backup that was not published, if there is one.</summary>
    public void Discard(Guid id)
    {
        if (files.FileExists(TemporaryPathOf(id)))
            FilesInUse.Try(() => files.Delete(TemporaryPathOf(id))); // the next backup tries again
    }

    IReadOnlyList<StoredBackup> IBackupStore.List() =>
        [.. Names().Select(name => new StoredBackup(name, FingerprintOf(name)))];

    IBackupUpload IBackupStore.BeginUpload(BackupLink backup, long expectedBytes) => new Upload(this, backup);

    void IBackupStore.DiscardUploads(IReadOnlyList<BackupLink> failed, DateTimeOffset now)
    {
        foreach (var backup in failed)
            Discard(backup.Id);
    }

    void IBackupStore.Delete(string name)
    {
        files.Delete(PathOf(name));
        files.SyncDirectory(path);
    }

    /// <summary>
    /// An earlier attempt may have created the directory, and failed before its name was durable. A power cut would
    /// then take all later backups with it. But a directory that somebody else has made may have a parent that this
    /// process cannot open or sync, such as a read-only root, so such a refusal does not count.
    /// </summary>
    private void SyncOwnName()
    {
        try
        {
            DurableDirectory.SyncEntry(files, path);
        }
        catch (WalIOException exception) when (exception.IsDenied || LastingRefusals.Contains(exception.Errno)) { }
    }

    /// <summary>The trailer has the hash of the manifest.</summary>
    private string FingerprintOf(string name)
    {
        try
        {
            using var file = files.OpenRead(PathOf(name));
            var trailer = new byte[BackupFormat.TrailerBytes];
            file.Read(Math.Max(0, file.Length - trailer.Length), trailer);
            return $"{file.Length} {Convert.ToBase64String(trailer)}";
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return ""; // opening it will tell why
        }
    }

    private string TemporaryPathOf(Guid id) => Path.Combine(path, $"{id:N}.partial");

    private string PathOf(string name) =>
        IsName(name)
            ? Path.Combine(path, name + Extension)
            : throw new ArgumentException("This is no name of a backup.", nameof(name));

    private sealed class Upload(BackupDirectory directory, BackupLink backup) : IBackupUpload
    {
        public BackupWriter Writer { get; } = directory.Begin(backup.Id);

        public void Publish()
        {
            Writer.Dispose(); // Windows renames no open file
            directory.Publish(backup.Id, backup.Name);
        }

        public void Dispose()
        {
            Writer.Dispose();
            directory.Discard(backup.Id);
        }
    }
}
