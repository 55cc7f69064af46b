using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Tests.Wal;

/// <summary>
/// A volume that is away for chosen calls, so it can return between any two of them. Meanwhile no path is found, and
/// open files fail.
/// </summary>
internal sealed class OutageDisk(IWalFileSystem disk) : IWalFileSystem
{
    private int _mounts;

    public int Calls { get; private set; }

    /// <summary>Gets the number of each call.</summary>
    public Func<int, bool> IsAwayAt { get; set; } = _ => false;

    /// <summary>Files that can be opened, but not read.</summary>
    public Func<string, bool> IsUnreadable { get; set; } = _ => false;

    /// <summary>The files that are open now fail for ever.</summary>
    public void Remount() => _mounts++;

    public bool DirectoryExists(string path) => IsThere() && disk.DirectoryExists(path);

    public bool FileExists(string path) => IsThere() && disk.FileExists(path);

    public void CreateDirectory(string path) => Reach(path).CreateDirectory(path);

    public void DeleteDirectory(string path) => Reach(path).DeleteDirectory(path);

    public IReadOnlyList<string> ListFiles(string directory) => Reach(directory).ListFiles(directory);

    public IReadOnlyList<string> ListDirectories(string directory) => Reach(directory).ListDirectories(directory);

    public void SyncDirectory(string path) => Reach(path).SyncDirectory(path);

    public IWalFile Create(string path) => new Handle(this, Reach(path).Create(path));

    public IWalFile Open(string path) =>
        IsThere() ? new Handle(this, disk.Open(path)) : throw new FileNotFoundException(path);

    public IWalFile OpenRead(string path) => Open(path);

    public void Delete(string path) => Reach(path).Delete(path);

    public void Rename(string from, string to) => Reach(from).Rename(from, to);

    public long FreeBytes(string directory) => Reach(directory).FreeBytes(directory);

    public IDisposable? TryLockDirectory(string directory) => Reach(directory).TryLockDirectory(directory);

    private bool IsThere() => !IsAwayAt(Calls++);

    private IWalFileSystem Reach(string path) => IsThere() ? disk : throw new WalIOException("open", path, 2, "away");

    private sealed class Handle(OutageDisk volume, IWalFile file) : IWalFile
    {
        private readonly int _mount = volume._mounts;

        public string Path => file.Path;

        public long Length => Reach("fstat").Length;

        public int Read(long offset, Span<byte> destination) =>
            volume.IsUnreadable(Path) ? throw Failed("pread") : Reach("pread").Read(offset, destination);

        public void Write(long offset, ReadOnlySpan<byte> source) => Reach("pwrite").Write(offset, source);

        public void Preallocate(long length) => Reach("fallocate").Preallocate(length);

        public void SetLength(long length) => Reach("ftruncate").SetLength(length);

        public void SyncData() => Reach("fdatasync").SyncData();

        public void Sync() => Reach("fsync").Sync();

        public void Dispose() => file.Dispose();

        private IWalFile Reach(string call) => volume.IsThere() && _mount == volume._mounts ? file : throw Failed(call);

        private WalIOException Failed(string call) => new(call, Path, 5, "I/O error");
    }
}
