using GrainDb.Engine.Eventual;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Wal;

namespace GrainDb.Simulation.Disks;

/// <summary>An open file of a <see cref="FaultyFileSystem"/>; it stays readable when its name is gone.</summary>
internal sealed class MemoryFile(FaultyFileSystem disk, string path, MemoryInode inode) : IWalFile
{
    private int _isClosed;

    public string Path => path;

    public long Length => inode.Length;

    public int Read(long offset, Span<byte> destination) => disk.Read(inode, offset, destination);

    public void Write(long offset, ReadOnlySpan<byte> source)
    {
        ObjectDisposedException.ThrowIf(_isClosed != 0, this);
        disk.Write(inode, path, offset, source);
    }

    public void Preallocate(long length)
    {
        if (length > inode.Length)
            disk.SetLength(inode, path, length, DiskOperationKind.Preallocate);
    }

    public void SetLength(long length) => disk.SetLength(inode, path, length, DiskOperationKind.SetLength);

    /// <summary>Makes what was written durable; two deliberate errors acknowledge it before it is.</summary>
    public void SyncData() =>
        disk.Sync(inode, path, isLate: ReplicationFaults.AckBeforeSync || EventualFaults.AckBeforeSync);

    public void Sync() => disk.Sync(inode, path);

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isClosed, 1) == 0)
            disk.Close(inode);
    }
}
