using System.Collections.Concurrent;
using GrainDb.Engine.Wal;

namespace GrainDb.Testing;

/// <summary>
/// The files of a node that is killed at some point: from then on nothing it does reaches them, whatever its code still
/// tries. What was written before stays, as it does for the operating system when a process dies.
/// </summary>
/// <param name="inner">The disk.</param>
/// <param name="syncs">Whether writes must reach the disk: not when only processes die, and never the machine.</param>
internal sealed class CrashableFileSystem(IWalFileSystem inner, bool syncs) : IWalFileSystem
{
    private readonly ConcurrentBag<IDisposable> _locks = [];
    private readonly bool _syncs = syncs;
    private volatile bool _crashed;

    /// <summary>
    /// Called before a file is written or synced, with its path and whether it is synced. It may throw or wait, as a
    /// disk does.
    /// </summary>
    public Action<string, bool>? Disturbance { get; set; }

    /// <summary>What the disk reports as free, whatever is written; null for the truth.</summary>
    public long? ReportedFreeBytes { get; set; }

    /// <summary>The process is dead: the operating system gives its locks back.</summary>
    public void Crash()
    {
        _crashed = true;
        foreach (var held in _locks)
            held.Dispose();
    }

    private IWalFileSystem Inner(string path) => !_crashed ? inner : throw Dead(path);

    public bool DirectoryExists(string path) => inner.DirectoryExists(path);

    public void CreateDirectory(string path) => Inner(path).CreateDirectory(path);

    public void DeleteDirectory(string path) => Inner(path).DeleteDirectory(path);

    public IReadOnlyList<string> ListFiles(string directory) => inner.ListFiles(directory);

    public IReadOnlyList<string> ListDirectories(string directory) => inner.ListDirectories(directory);

    public void SyncDirectory(string path)
    {
        var files = Inner(path);
        if (_syncs)
            files.SyncDirectory(path);
    }

    /// <summary>A killed node must not find the mark of its successor, because it would end the process.</summary>
    public bool FileExists(string path) => Inner(path).FileExists(path);

    public IWalFile Create(string path) => new CrashableFile(this, Inner(path).Create(path));

    public IWalFile Open(string path) => new CrashableFile(this, Inner(path).Open(path));

    public IWalFile OpenRead(string path) => inner.OpenRead(path);

    public void Delete(string path) => Inner(path).Delete(path);

    bool IWalFileSystem.TryDelete(string path) => Inner(path).TryDelete(path);

    bool IWalFileSystem.TryFillHoles(string path, Func<long> room) => Inner(path).TryFillHoles(path, room);

    public void Link(string from, string to) => Inner(to).Link(from, to);

    public void Rename(string from, string to) => Inner(from).Rename(from, to);

    public long FreeBytes(string directory) => ReportedFreeBytes ?? inner.FreeBytes(directory);

    public IDisposable? TryLockDirectory(string directory)
    {
        var held = Inner(directory).TryLockDirectory(directory);
        if (held is not null)
            _locks.Add(held);
        return held;
    }

    private static WalIOException Dead(string path) => new("write", path, errno: 5, "the process is dead");

    private sealed class CrashableFile(CrashableFileSystem disk, IWalFile file) : IWalFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(long offset, Span<byte> destination) => file.Read(offset, destination);

        public void Write(long offset, ReadOnlySpan<byte> source) => Reach(isSync: false).Write(offset, source);

        public void Preallocate(long length) => Reach(isSync: false).Preallocate(length);

        public void SetLength(long length) => Reach(isSync: false).SetLength(length);

        public void SyncData()
        {
            var reached = Reach(isSync: true);
            if (disk._syncs)
                reached.SyncData();
        }

        public void Sync()
        {
            var reached = Reach(isSync: true);
            if (disk._syncs)
                reached.Sync();
        }

        public void Dispose() => file.Dispose();

        private IWalFile Reach(bool isSync)
        {
            disk.Disturbance?.Invoke(file.Path, isSync);
            return !disk._crashed ? file : throw Dead(file.Path);
        }
    }
}
