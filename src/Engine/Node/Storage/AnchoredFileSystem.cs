using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Storage;

/// <summary>
/// The files of a data directory, for as long as it belongs to this process. A lost mount leaves nothing, an empty
/// directory, or an older copy under the same paths. A late mount puts other files there, and after a remount another
/// process can take the directory. So while the process's mark cannot be found, no file counts as missing or present,
/// none is opened or changed, and no flush succeeds: these calls fail as after an I/O error.
/// </summary>
/// <remarks>
/// Opening all files relative to a handle of the directory would close the gap after each look. But .NET has no such
/// calls, and the node could not go on after a remount.
/// </remarks>
internal sealed class AnchoredFileSystem(IWalFileSystem inner, DirectoryOwnership ownership) : IWalFileSystem
{
    // The volume may have been away only between two looks for the mark, so these confirm that something is missing.
    public bool DirectoryExists(string path) =>
        Guard(() => inner.DirectoryExists(path) || Guard(() => inner.DirectoryExists(path)));

    public bool FileExists(string path) => Guard(() => inner.FileExists(path) || Guard(() => inner.FileExists(path)));

    public IReadOnlyList<string> ListFiles(string directory) => List(() => inner.ListFiles(directory));

    public IReadOnlyList<string> ListDirectories(string directory) => List(() => inner.ListDirectories(directory));

    public IWalFile Open(string path) => new AnchoredFile(OpenExisting(() => inner.Open(path)), ownership);

    public IWalFile OpenRead(string path) => OpenExisting(() => inner.OpenRead(path));

    public IWalFile Create(string path) => new AnchoredFile(Guard(() => inner.Create(path)), ownership);

    public void CreateDirectory(string path) => Guard(() => inner.CreateDirectory(path));

    public void DeleteDirectory(string path) => Guard(() => inner.DeleteDirectory(path));

    public void SyncDirectory(string path) => Guard(() => inner.SyncDirectory(path));

    public void Delete(string path) => Guard(() => inner.Delete(path));

    bool IWalFileSystem.TryDelete(string path) => Guard(() => inner.TryDelete(path));

    bool IWalFileSystem.TryFillHoles(string path, Func<long> room) => Guard(() => inner.TryFillHoles(path, room));

    public void Link(string from, string to) => Guard(() => inner.Link(from, to));

    public void Rename(string from, string to) => Guard(() => inner.Rename(from, to));

    public long FreeBytes(string directory) => inner.FreeBytes(directory);

    public IDisposable? TryLockDirectory(string directory) => Guard(() => inner.TryLockDirectory(directory));

    private IReadOnlyList<string> List(Func<IReadOnlyList<string>> list) =>
        Guard(list) is [_, ..] names ? names : Guard(list);

    private IWalFile OpenExisting(Func<IWalFile> open)
    {
        try
        {
            return Guard(open);
        }
        catch (FileNotFoundException)
        {
            return Guard(open);
        }
    }

    private void Guard(Action call) =>
        Guard(() =>
        {
            call();
            return true;
        });

    /// <summary>
    /// The look before the call keeps it away from foreign files. The look after it keeps a call that has met foreign
    /// files all the same from counting.
    /// </summary>
    private T Guard<T>(Func<T> call)
    {
        ownership.Require();
        var result = default(T);
        try
        {
            result = call();
            ownership.Require();
            return result;
        }
        catch (IOException)
        {
            (result as IDisposable)?.Dispose();
            ownership.Require(); // a volume that is away explains the failure better
            throw;
        }
    }

    /// <summary>
    /// A handle can outlive its mount, and then still reaches files that another process has taken. That process
    /// replaces the mark before it reads anything. So it reads all that was flushed while the mark was still there.
    /// </summary>
    private sealed class AnchoredFile(IWalFile file, DirectoryOwnership ownership) : IWalFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(long offset, Span<byte> destination) => file.Read(offset, destination);

        public void Write(long offset, ReadOnlySpan<byte> source)
        {
            ownership.Require();
            file.Write(offset, source);
        }

        public void Preallocate(long length)
        {
            ownership.Require();
            file.Preallocate(length);
        }

        public void SetLength(long length)
        {
            ownership.Require();
            file.SetLength(length);
        }

        public void SyncData()
        {
            file.SyncData();
            ownership.Require();
        }

        public void Sync()
        {
            file.Sync();
            ownership.Require();
        }

        public void Dispose() => file.Dispose();
    }
}
