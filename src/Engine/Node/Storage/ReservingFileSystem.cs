using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Storage;

/// <summary>Hides from each log the room that is reserved for other replicas, so that writes cannot take it.</summary>
internal sealed class ReservingFileSystem(IWalFileSystem inner, DiskRoom disk) : IWalFileSystem
{
    public long FreeBytes(string directory) => Math.Max(0, disk.FreeFor(directory));

    public bool DirectoryExists(string path) => inner.DirectoryExists(path);

    public void CreateDirectory(string path) => inner.CreateDirectory(path);

    public void DeleteDirectory(string path) => inner.DeleteDirectory(path);

    public IReadOnlyList<string> ListFiles(string directory) => inner.ListFiles(directory);

    public IReadOnlyList<string> ListDirectories(string directory) => inner.ListDirectories(directory);

    public void SyncDirectory(string path) => inner.SyncDirectory(path);

    public bool FileExists(string path) => inner.FileExists(path);

    public IWalFile Create(string path) => inner.Create(path);

    public IWalFile Open(string path) => inner.Open(path);

    public IWalFile OpenRead(string path) => inner.OpenRead(path);

    public void Delete(string path) => inner.Delete(path);

    bool IWalFileSystem.TryDelete(string path) => inner.TryDelete(path);

    /// <summary>A log that is being opened does not know yet what the node keeps free to give space back.</summary>
    bool IWalFileSystem.TryFillHoles(string path, Func<long> room) =>
        inner.TryFillHoles(path, () => Math.Min(room(), disk.SpareFor(Path.GetDirectoryName(path)!)));

    public void Link(string from, string to) => inner.Link(from, to);

    public void Rename(string from, string to) => inner.Rename(from, to);

    public IDisposable? TryLockDirectory(string directory) => inner.TryLockDirectory(directory);
}
