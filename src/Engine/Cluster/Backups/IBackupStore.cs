namespace GrainDb.Engine.Backups;

/// <summary>
/// Where backups are kept: a directory or a bucket. A backup has its name only when it is whole and durable, and never
/// changes. Every call blocks. A failure is an <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.
/// </summary>
internal interface IBackupStore
{
    IReadOnlyList<StoredBackup> List();

    bool Contains(string name);

    /// <summary>Reads the manifest of a backup.</summary>
    /// <exception cref="FileNotFoundException">There is no such backup.</exception>
    /// <exception cref="InvalidDataException">It is damaged.</exception>
    /// <exception cref="BackupArchivedException">It lies in an archive tier.</exception>
    BackupFile Open(string name);

    /// <summary>Far above the expected size, a write may fail with <see cref="UploadTooSmallException"/>.</summary>
    IBackupUpload BeginUpload(BackupLink backup, long expectedBytes);

    /// <summary>Removes what these failed jobs have left. Other databases may be uploading to the same store.</summary>
    void DiscardUploads(IReadOnlyList<BackupLink> failed, DateTimeOffset now);

    /// <summary>Deletes a backup durably, if it exists.</summary>
    void Delete(string name);
}

/// <summary>A file that is named like a backup.</summary>
/// <param name="Name">The backup's name.</param>
/// <param name="Fingerprint">Differs if another file takes the name, or the listing shows another tier.</param>
internal sealed record StoredBackup(string Name, string Fingerprint)
{
    /// <summary>When a bucket got the file. A directory leaves it out, because it archives nothing.</summary>
    public DateTimeOffset WrittenAt { get; init; }
}

/// <summary>The bytes of a stored backup.</summary>
internal interface IBackupSource : IDisposable
{
    long Length { get; }

    /// <summary>
    /// Returns fewer bytes only at the end. The caller will read on to <paramref name="upTo"/>, which is zero while it
    /// reads the manifest.
    /// </summary>
    int Read(long offset, Span<byte> destination, long upTo);
}

/// <summary>Takes the bytes of a backup in their order.</summary>
internal interface IBackupSink : IDisposable
{
    void Write(ReadOnlySpan<byte> bytes);

    void Mark();

    /// <summary>Drops what was written since the last mark.</summary>
    void Rewind();

    /// <summary>Makes all bytes durable. No write follows.</summary>
    /// <exception cref="PartsLeftOverException">Only after a rewind.</exception>
    void Finish();
}

/// <summary>A backup that has no name yet. Disposing discards it, unless it was published.</summary>
internal interface IBackupUpload : IDisposable
{
    BackupWriter Writer { get; }

    /// <summary>Gives the finished backup its name.</summary>
    /// <exception cref="IOException">The name is taken.</exception>
    void Publish();
}

/// <summary>The store does not answer, or fails in a way that may affect all its files.</summary>
internal class BackupStoreException(string message) : IOException(message);

/// <summary>The store refuses to read a file, because it has moved that to an archive tier.</summary>
internal sealed class BackupArchivedException(string message) : BackupStoreException(message);

/// <summary>The backup has outgrown its upload. One that expects more bytes can take it.</summary>
internal sealed class UploadTooSmallException(long bytes) : IOException("the backup has outgrown its upload")
{
    /// <summary>What the next upload should expect.</summary>
    public long Bytes { get; } = bytes;
}

/// <summary>
/// A rewind has dropped more parts of an upload than were written afterwards, and the store may refuse to complete it
/// without them. A new upload that does not rewind can take the backup.
/// </summary>
internal sealed class PartsLeftOverException() : IOException("the upload has parts that the backup does not need");
