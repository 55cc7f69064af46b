using GrainDb.Engine.Wal;

namespace GrainDb.Grains.Node;

/// <summary>The free space on the volume of a data directory, as last measured.</summary>
/// <param name="files">Access to the volume.</param>
/// <param name="directory">The data directory.</param>
/// <param name="needed">
/// Free bytes below which the logs refuse writes: with less, a write of the largest size might not fit.
/// </param>
internal sealed class DiskRoom(IWalFileSystem files, string directory, long needed)
{
    private volatile string? _whyFull;
    private long _freeBytes;

    public string Directory => directory;

    /// <summary>Why writes are refused, with directory and sizes; null while there is enough space.</summary>
    public string? WhyFull => _whyFull;

    public long FreeBytes => Volatile.Read(ref _freeBytes);

    /// <summary>Measures the free space.</summary>
    /// <exception cref="IOException">The volume does not report its free space.</exception>
    public void Measure()
    {
        var free = files.FreeBytes(directory);
        Volatile.Write(ref _freeBytes, free);
        _whyFull =
            free >= needed ? null : $"the disk of {directory} is full: {free} bytes are free, writes need {needed}";
    }
}
