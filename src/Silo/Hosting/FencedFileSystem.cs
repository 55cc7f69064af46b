using GrainDb.Engine.Wal;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// The files as one host sees them. Orleans does not wait for running grain calls when a silo stops without draining.
/// The fence keeps such late calls from changing files that the next host has opened.
/// </summary>
internal sealed class FencedFileSystem(IWalFileSystem inner) : IWalFileSystem
{
    private const int IOError = 5;

    private readonly RunningCalls _changes = new();

    /// <summary>Refuses all further changes. Completes when those that are under way have ended.</summary>
    public Task CloseAsync() => _changes.CloseAsync();

    public bool DirectoryExists(string path) => inner.DirectoryExists(path);

    public bool FileExists(string path) => inner.FileExists(path);

    public IReadOnlyList<string> ListFiles(string directory) => inner.ListFiles(directory);

    public IReadOnlyList<string> ListDirectories(string directory) => inner.ListDirectories(directory);

    public long FreeBytes(string directory) => inner.FreeBytes(directory);

    public IWalFile OpenRead(string path) => inner.OpenRead(path);

    public void SyncDirectory(string path) => inner.SyncDirectory(path);

    public void CreateDirectory(string path)
    {
        using (Change(path))
            inner.CreateDirectory(path);
    }

    public void DeleteDirectory(string path)
    {
        using (Change(path))
            inner.DeleteDirectory(path);
    }

    public IWalFile Create(string path)
    {
        using (Change(path))
            return new FencedFile(this, inner.Create(path));
    }

    public IWalFile Open(string path)
    {
        using (Change(path))
            return new FencedFile(this, inner.Open(path));
    }

    public void Delete(string path)
    {
        using (Change(path))
            inner.Delete(path);
    }

    bool IWalFileSystem.TryDelete(string path)
    {
        using (Change(path))
            return inner.TryDelete(path);
    }

    bool IWalFileSystem.TryFillHoles(string path, Func<long> room)
    {
        using (Change(path))
            return inner.TryFillHoles(path, room);
    }

    public void Link(string from, string to)
    {
        using (Change(to))
            inner.Link(from, to);
    }

    public void Rename(string from, string to)
    {
        using (Change(from))
            inner.Rename(from, to);
    }

    public IDisposable? TryLockDirectory(string directory)
    {
        using (Change(directory))
            return inner.TryLockDirectory(directory);
    }

    private Changing Change(string path) =>
        _changes.TryEnter() ? new(_changes) : throw new WalIOException("write", path, IOError, "the node has stopped");

    private readonly struct Changing(RunningCalls changes) : IDisposable
    {
        public void Dispose() => changes.Leave();
    }

    private sealed class FencedFile(FencedFileSystem fence, IWalFile file) : IWalFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(long offset, Span<byte> destination) => file.Read(offset, destination);

        public void Write(long offset, ReadOnlySpan<byte> source)
        {
            using (fence.Change(Path))
                file.Write(offset, source);
        }

        public void Preallocate(long length)
        {
            using (fence.Change(Path))
                file.Preallocate(length);
        }

        public void SetLength(long length)
        {
            using (fence.Change(Path))
                file.SetLength(length);
        }

        /// <summary>
        /// A sync counts as a change: after it the host would take data for durable that the next host may have cut
        /// off.
        /// </summary>
        public void SyncData()
        {
            using (fence.Change(Path))
                file.SyncData();
        }

        public void Sync()
        {
            using (fence.Change(Path))
                file.Sync();
        }

        public void Dispose() => file.Dispose();
    }
}
