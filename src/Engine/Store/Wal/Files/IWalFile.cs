namespace GrainDb.Engine.Wal;

/// <summary>An open file with positional reads and writes. Disposing closes it, but makes nothing durable.</summary>
internal interface IWalFile : IDisposable
{
    /// <summary>The file's path.</summary>
    string Path { get; }

    /// <summary>The length in bytes, including preallocated ones.</summary>
    long Length { get; }

    /// <summary>
    /// Reads at <paramref name="offset"/>. Returns fewer bytes than requested only at the end of the file.
    /// </summary>
    int Read(long offset, Span<byte> destination);

    /// <summary>
    /// Writes all of <paramref name="source"/> at <paramref name="offset"/>, and extends the file if needed.
    /// </summary>
    void Write(long offset, ReadOnlySpan<byte> source);

    /// <summary>
    /// Extends the file to <paramref name="length"/> with allocated zeros. If the disk is full, throws
    /// <see cref="DiskFullException"/> and leaves the file as it was.
    /// </summary>
    void Preallocate(long length);

    /// <summary>Truncates the file, or extends it with zeros.</summary>
    void SetLength(long length);

    /// <summary>Makes the content durable, with the metadata that is needed to read it (<c>fdatasync</c>).</summary>
    void SyncData();

    /// <summary>Makes the content and all metadata durable (<c>fsync</c>).</summary>
    void Sync();
}
