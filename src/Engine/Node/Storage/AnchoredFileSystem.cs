using System.Text;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Storage;

/// <summary>
/// Tells a volume that is away from files that are gone. A lost mount leaves nothing, or an empty directory, in which
/// each file is "not found" and new ones can be made. A late mount puts other files under the same paths. So while the
/// node's own anchor cannot be found, no file counts as missing, and none is changed by its path: these calls fail as
/// after an I/O error.
/// </summary>
internal sealed class AnchoredFileSystem(IWalFileSystem inner) : IWalFileSystem
{
    private const int NoSuchFile = 2;

    private (string Path, byte[] Mark)? _anchor;

    /// <summary>From now on, the volume is there only while this file names this incarnation.</summary>
    public void AnchorAt(string path, Guid incarnation) => _anchor = (path, Encoding.UTF8.GetBytes($"{incarnation}"));

    // The volume may have come back between the first look and the anchor, so these look again.
    public bool DirectoryExists(string path) => inner.DirectoryExists(path) || Present().DirectoryExists(path);

    public bool FileExists(string path) => inner.FileExists(path) || Present().FileExists(path);

    public IReadOnlyList<string> ListFiles(string directory) =>
        inner.ListFiles(directory) is [_, ..] names ? names : Present().ListFiles(directory);

    public IReadOnlyList<string> ListDirectories(string directory) =>
        inner.ListDirectories(directory) is [_, ..] names ? names : Present().ListDirectories(directory);

    public IWalFile Open(string path)
    {
        _ = Present();
        return Open(path, static (files, name) => files.Open(name));
    }

    public IWalFile OpenRead(string path) => Open(path, static (files, name) => files.OpenRead(name));

    public IWalFile Create(string path) => Present().Create(path);

    public void CreateDirectory(string path) => Present().CreateDirectory(path);

    public void DeleteDirectory(string path) => Present().DeleteDirectory(path);

    /// <summary>Each durable change of a name ends here. So none counts that was made in the volume's place.</summary>
    public void SyncDirectory(string path)
    {
        Present().SyncDirectory(path);
        _ = Present();
    }

    public void Delete(string path) => Present().Delete(path);

    bool IWalFileSystem.TryDelete(string path) => Present().TryDelete(path);

    public void Link(string from, string to) => Present().Link(from, to);

    public void Rename(string from, string to) => Present().Rename(from, to);

    public long FreeBytes(string directory) => inner.FreeBytes(directory);

    public IDisposable? TryLockDirectory(string directory) => Present().TryLockDirectory(directory);

    private IWalFile Open(string path, Func<IWalFileSystem, string, IWalFile> open)
    {
        try
        {
            return open(inner, path);
        }
        catch (FileNotFoundException)
        {
            return open(Present(), path);
        }
    }

    private IWalFileSystem Present()
    {
        if (_anchor is not var (path, mark))
            return inner;
        try
        {
            return DurableFile.ReadAll(inner, path).AsSpan().IndexOf(mark) >= 0
                ? inner
                : throw new WalIOException("read", path, 0, "this is another data directory now; restart the node");
        }
        catch (Exception exception)
            when (exception is FileNotFoundException or WalCorruptionException or WalIOException { Operation: "pread" })
        {
            // As a failed read, it would pass for a bad sector in the caller's own file.
            throw new WalIOException("open", path, NoSuchFile, "the data volume is away");
        }
    }
}
