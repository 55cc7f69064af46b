using System.Diagnostics;

namespace GrainDb.Engine.Wal;

/// <summary>
/// The files of one log that are due for deletion, and were in use (<see cref="FilesInUse"/>). The list is not durable:
/// the next opening finds these files as after a crash before their deletion. Thread-safe.
/// </summary>
internal sealed class Leftovers(IWalFileSystem files, string directory)
{
    // Held during a deletion, so that a name cannot be reclaimed meanwhile.
    private readonly Lock _lock = new();
    private readonly Queue<string> _segments = new();
    private readonly List<string> _others = [];

    public bool IsEmpty
    {
        get
        {
            lock (_lock)
                return _segments.Count + _others.Count == 0;
        }
    }

    /// <summary>Deletes a file now or later. The caller syncs the directory, if it must.</summary>
    public void Delete(string path)
    {
        lock (_lock)
        {
            if (!files.TryDelete(path) && !_others.Contains(path))
                _others.Add(path);
        }
    }

    /// <summary>Durably deletes the log's oldest segment, now or later.</summary>
    public void DeleteSegment(string path)
    {
        lock (_lock)
        {
            _segments.Enqueue(path);
            DeleteSegments();
        }
    }

    /// <summary>Durably deletes the files that are not in use any more.</summary>
    /// <returns>Whether a file went that is no segment, and so may be a checkpoint.</returns>
    public bool Retry()
    {
        lock (_lock)
        {
            DeleteSegments();
            if (_others.RemoveAll(files.TryDelete) == 0)
                return false;
            files.SyncDirectory(directory);
            return true;
        }
    }

    /// <summary>Must precede each new use of a name, or the new file would be deleted.</summary>
    public void Reclaim(string path)
    {
        lock (_lock)
            _others.Remove(path);
    }

    /// <summary>All segments in the directory belong to the log again.</summary>
    public void ReclaimSegments()
    {
        lock (_lock)
            _segments.Clear();
    }

    /// <summary>
    /// A gap between segments would look like corruption. So a segment in use keeps all later ones. And each deletion
    /// is durable before the next, because files deleted together may reappear in any order after a crash.
    /// </summary>
    private void DeleteSegments()
    {
        Debug.Assert(_lock.IsHeldByCurrentThread);
        while (_segments.TryPeek(out var oldest) && files.TryDelete(oldest))
        {
            files.SyncDirectory(directory);
            _segments.Dequeue();
        }
    }
}
