using System.Text;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Storage;

/// <summary>
/// One process's ownership of a node's data directory. The directory's lock alone cannot prove it: the lock ends with
/// its mount, and the same path may later lead to an older copy of the same node. So a process that gets the lock
/// replaces the mark of its predecessor by its own, which is a file with a random name. The directory belongs to the
/// process only while that file is there. See docs/protocols/storage.md. Thread-safe.
/// </summary>
/// <remarks>
/// A mark that changes every few seconds would also expose a snapshot of a running node, but would cost every idle node
/// a flush each time.
/// </remarks>
/// <param name="files">The files, without any guard.</param>
/// <param name="directory">The node's data directory.</param>
/// <param name="id">Random. A process keeps it for its whole life, also when it builds a new host.</param>
internal sealed class DirectoryOwnership(IWalFileSystem files, string directory, Guid id)
{
    public const string MarkPrefix = "owner-";

    /// <summary>A process that has slept through more owners than this waits for its mark, and does not end.</summary>
    private const int RememberedOwners = 16;

    /// <summary>
    /// Keeps the mark from scripts that delete empty files. It must not begin with <see cref="MarkPrefix"/>, because
    /// such a line names an earlier mark.
    /// </summary>
    private const string FirstLine = "Do not delete this file: the GrainDb node of this directory stops without it.";

    private const int NoSuchFile = 2;

    private readonly string _mark = Path.Combine(directory, $"{MarkPrefix}{id:N}");
    private readonly Lock _gate = new();
    private IDisposable? _lock;
    private int _holders;
    private volatile bool _hasMarked;

    /// <summary>Whether the directory belongs to no database yet, and so has no acknowledged write.</summary>
    private volatile bool _isNewNode;

    /// <summary>Null if the directory had none.</summary>
    private volatile NodeIdentity? _identityAtStart;

    public string Directory => directory;

    /// <summary>For a command that changes the files of a stopped node.</summary>
    /// <inheritdoc cref="Acquire" path="/exception"/>
    public static IDisposable AcquireOnce(IWalFileSystem files, string directory) =>
        new DirectoryOwnership(files, directory, Guid.NewGuid()).Acquire();

    /// <summary>
    /// Locks the directory until all holders are disposed. The first call creates the directory if it is missing, and
    /// writes the mark. Later ones need that mark.
    /// </summary>
    /// <exception cref="IOException">Another process has the lock, the mark is gone, or a file fails.</exception>
    /// <exception cref="Engine.Storage.NodeStartException">A later release has used the directory.</exception>
    public IDisposable Acquire()
    {
        lock (_gate)
        {
            Require();
            _lock ??= DirectoryLock.Acquire(files, directory);
            _holders++;
            var holder = new Holder(this);
            try
            {
                if (!_hasMarked)
                    WriteMark();
                Require();
                return holder;
            }
            catch
            {
                holder.Dispose();
                throw;
            }
        }
    }

    /// <summary>The node belongs to a database from now on, so its directory may get acknowledged writes.</summary>
    public void NoteJoined() => _isNewNode = false;

    /// <summary>Throws unless the mark is there. Each flush calls this, so it is one <c>stat</c>.</summary>
    /// <exception cref="IOException">The path leads to other files, or to none.</exception>
    public void Require()
    {
        if (LacksMark())
            throw new WalIOException(
                "stat",
                _mark,
                NoSuchFile,
                "the data volume is away, or has other files or another owner now"
            );
    }

    /// <summary>Looks for the mark, and takes the lock again if that has ended with its mount.</summary>
    /// <returns>Null while the directory is this process's own.</returns>
    public LostDirectory? Check()
    {
        try
        {
            if (LacksMark())
                return Explain();
        }
        catch (Exception exception) when (exception is IOException or WalCorruptionException)
        {
            return new($"{directory} cannot be read: {exception.Message}", IsFinal: false);
        }

        RenewLock();
        return null;
    }

    private bool LacksMark() =>
        _hasMarked
        && !files.FileExists(StorageFaults.TrustAnyCopy ? Path.Combine(directory, NodeIdentity.FileName) : _mark);

    /// <summary>
    /// A mark names the earlier ones, so that their processes can tell a successor from an older copy. The directory
    /// is safe without that list, so a disk that is full or a file of another user does not stop the start.
    /// </summary>
    private void WriteMark()
    {
        ReplicaManifest.RefuseNewer(files, directory);
        var names = files.ListFiles(directory);
        var marks = names.Where(IsMark).ToList();
        var earlier = marks.Concat(marks.SelectMany(TryReadEarlierMarks)).Take(RememberedOwners).ToList();
        marks.ForEach(name => files.Delete(Path.Combine(directory, name)));
        using (var file = files.Create(_mark))
        {
            try
            {
                file.Write(0, Encoding.ASCII.GetBytes(string.Join('\n', [FirstLine, .. earlier, ""])));
            }
            catch (DiskFullException)
            {
                // The name is the mark.
            }
        }

        files.SyncDirectory(directory); // a remount must not lose it

        // An earlier start in the same empty mount point has left an identity there.
        _identityAtStart = NodeIdentity.TryLoad(files, directory);
        _isNewNode =
            !names.Contains(NodeIdentity.FileName, StringComparer.Ordinal) || _identityAtStart is { DatabaseId: null };
        _hasMarked = true;
    }

    /// <summary>
    /// A process ends only if that cannot cost data. One that ended at the sight of an older copy would be started
    /// again by its supervisor, and would then take that copy for its own.
    /// </summary>
    private LostDirectory? Explain()
    {
        var names = files.DirectoryExists(directory) ? files.ListFiles(directory) : [];
        var (own, marks) = (Path.GetFileName(_mark), names.Where(IsMark).ToList());
        if (marks.Contains(own))
            return null; // it has just come back
        if (marks.SelectMany(TryReadEarlierMarks).Contains(own, StringComparer.Ordinal))
            return new($"another process has taken the data directory {directory}", IsFinal: true);
        if (!names.Contains(NodeIdentity.FileName, StringComparer.Ordinal))
            return new($"{directory} is missing or has no {NodeIdentity.FileName}", IsFinal: false);
        if (_isNewNode && NodeIdentity.TryLoad(files, directory) is { } found && found != _identityAtStart)
            return new(
                $"{directory} was empty when the node started, and has data now. "
                    + "If its volume was mounted late, start the node again",
                IsFinal: true
            );
        if (marks is [])
            return new(
                $"{directory} lacks the file {own}, which this process has put there. Either somebody has deleted "
                    + "it, or the path leads to an older copy of the data. Check which volume is mounted, "
                    + "and start the node again if it is the right one",
                IsFinal: false
            );
        return new($"{directory} has other files than those with which this process started", IsFinal: false);
    }

    /// <summary>The attempt also fails while this process has the lock, so a failure proves nothing.</summary>
    private void RenewLock()
    {
        IDisposable? other = null;
        try
        {
            if (Volatile.Read(ref _holders) == 0 || (other = files.TryLockDirectory(directory)) is null)
                return;
            Require(); // the new lock may be that of another volume
            lock (_gate)
            {
                if (_lock is not { } ended)
                    return;
                _lock = other;
                other = ended;
            }
        }
        catch (IOException)
        {
            // The mark guards the files without the lock, and the next check tries again.
        }
        finally
        {
            other?.Dispose();
        }
    }

    private static bool IsMark(string name) => name.StartsWith(MarkPrefix, StringComparison.Ordinal);

    private IEnumerable<string> TryReadEarlierMarks(string mark)
    {
        try
        {
            var text = Encoding.ASCII.GetString(DurableFile.ReadAll(files, Path.Combine(directory, mark)));
            return text.Split('\n').Where(IsMark);
        }
        catch (Exception exception) when (exception is IOException or WalCorruptionException)
        {
            return [];
        }
    }

    private void Release()
    {
        lock (_gate)
        {
            if (--_holders > 0)
                return;
            _lock!.Dispose();
            _lock = null;
        }
    }

    private sealed class Holder(DirectoryOwnership ownership) : IDisposable
    {
        private DirectoryOwnership? _ownership = ownership;

        public void Dispose() => Interlocked.Exchange(ref _ownership, null)?.Release();
    }
}

/// <summary>Why a process may not use its data directory.</summary>
/// <param name="Reason">A sentence that names the directory.</param>
/// <param name="IsFinal">Whether the process must end. Otherwise it waits until its files are back.</param>
internal sealed record LostDirectory(string Reason, bool IsFinal);
