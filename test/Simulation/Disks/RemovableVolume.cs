using GrainDb.Engine.Wal;

namespace GrainDb.Simulation.Disks;

/// <summary>A disk as one process sees it, while a directory of it may be away.</summary>
/// <param name="disk">The disk.</param>
/// <param name="absence">What is away now; null for nothing.</param>
internal sealed class RemovableVolume(IWalFileSystem disk, Func<Absence?> absence) : IWalFileSystem
{
    private const int NoSuchFile = 2;
    private const int InputOutputError = 5;

    // The absences that have ended handles, in their order.
    private readonly List<Absence> _remounts = [];

    /// <summary>While this is set, all calls reach the disk, and none counts.</summary>
    public bool IsBypassed { get; set; }

    public bool DirectoryExists(string path) => Find(path)?.DirectoryExists(path) ?? false;

    public bool FileExists(string path) => Find(path)?.FileExists(path) ?? false;

    public void CreateDirectory(string path) => At(path).CreateDirectory(path);

    public void DeleteDirectory(string path) => At(path).DeleteDirectory(path);

    public IReadOnlyList<string> ListFiles(string directory) => At(directory).ListFiles(directory);

    public IReadOnlyList<string> ListDirectories(string directory) =>
        [
            .. At(directory)
                .ListDirectories(directory)
                .Where(name =>
                    absence() is not { IsOn: true, Kind: AbsenceKind.NotFound } away
                    || !away.Covers(Path.Combine(directory, name))
                ),
        ];

    public void SyncDirectory(string path) => At(path).SyncDirectory(path);

    public IWalFile Create(string path) => Hold(path, files => files.Create(path));

    public IWalFile Open(string path) => Hold(path, files => files.Open(path));

    public IWalFile OpenRead(string path) => Hold(path, files => files.OpenRead(path));

    public void Delete(string path) => At(path).Delete(path);

    bool IWalFileSystem.TryDelete(string path) => At(path).TryDelete(path);

    public void Rename(string from, string to) => At(from).Rename(from, to);

    public void Link(string from, string to) =>
        (At(from) is var source && source == At(to) ? source : throw Away(from, NoSuchFile)).Link(from, to);

    public long FreeBytes(string directory) => At(directory).FreeBytes(directory);

    public IDisposable? TryLockDirectory(string directory) => At(directory).TryLockDirectory(directory);

    private static WalIOException Away(string path, int errno) =>
        new("a call", path, errno, "the simulated volume is away");

    private IWalFile Hold(string path, Func<IWalFileSystem, IWalFile> open) =>
        At(path) is var files && files == disk ? new Handle(this, open(disk), _remounts.Count) : open(files);

    private IWalFileSystem At(string path) => Find(path) ?? throw Away(path, NoSuchFile);

    /// <summary>Counts a call, and returns the disk that gets it; null if its path is not found.</summary>
    private IWalFileSystem? Find(string path)
    {
        var away = IsBypassed ? null : absence();
        away?.CountCall();
        if (away is not { IsOn: true })
            return disk;
        if (away.EndsHandles && !_remounts.Contains(away))
            _remounts.Add(away);
        return !away.Covers(path) ? disk
            : away.Kind is AbsenceKind.MountPoint or AbsenceKind.OldCopy ? away.Below
            : away.Kind == AbsenceKind.NotFound ? null
            : throw Away(path, InputOutputError);
    }

    private bool Serves(string path, int remountsBefore) =>
        Find(path) == disk && (IsBypassed || !_remounts.Skip(remountsBefore).Any(each => each.Covers(path)));

    private sealed class Handle(RemovableVolume volume, IWalFile file, int remountsBefore) : IWalFile
    {
        public string Path => file.Path;

        public long Length => Usable().Length;

        public int Read(long offset, Span<byte> destination) =>
            volume.Serves(Path, remountsBefore)
                ? file.Read(offset, destination)
                : throw new WalIOException("pread", Path, InputOutputError, "the simulated volume is away");

        public void Write(long offset, ReadOnlySpan<byte> source) => Usable().Write(offset, source);

        public void Preallocate(long length) => Usable().Preallocate(length);

        public void SetLength(long length) => Usable().SetLength(length);

        public void SyncData() => Usable().SyncData();

        public void Sync() => Usable().Sync();

        public void Dispose() => file.Dispose();

        private IWalFile Usable() => volume.Serves(Path, remountsBefore) ? file : throw Away(Path, InputOutputError);
    }
}
