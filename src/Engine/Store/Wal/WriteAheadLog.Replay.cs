using System.Diagnostics;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <content>Reading, and truncating both ends.</content>
internal sealed partial class WriteAheadLog
{
    /// <summary>
    /// Returns the records from an LSN up to the last one that was durable when the enumeration began. Appends may run
    /// at the same time. Payloads stay valid.
    /// </summary>
    /// <exception cref="LogTruncatedException">
    /// <paramref name="from"/> is below <see cref="FirstLsn"/>, perhaps because of a prefix truncation during the
    /// enumeration.
    /// </exception>
    /// <exception cref="LogReplacedException">
    /// The suffix was truncated or a snapshot installed during the enumeration.
    /// </exception>
    /// <exception cref="WalCorruptionException">A file has been damaged since it was opened.</exception>
    public IEnumerable<WalRecord> ReplayFrom(Lsn from)
    {
        var first = FirstLsn;
        return from < first ? throw new LogTruncatedException(first) : Replay(from);
    }

    /// <summary>
    /// Returns the epoch of a record. Also works for the record just before <see cref="FirstLsn"/>, and returns zero
    /// for LSN 0.
    /// </summary>
    /// <returns>False if the LSN is before or after the log.</returns>
    public bool TryGetEpoch(Lsn lsn, out Epoch epoch)
    {
        lock (_gate)
        {
            epoch = _lastEpoch;
            if (lsn == _lastLsn || (!_tail.IsEmpty && lsn.Next >= _tail.First && lsn < _lastLsn))
                return true;
            if (lsn > _lastLsn || lsn.Next < _segments[0].Header.FirstLsn)
                return false;
            if (_segments.Find(s => s.Header.FirstLsn == lsn.Next) is { } follower)
            {
                epoch = follower.Header.PreviousEpoch;
                return true;
            }
        }

        epoch = ReplayFrom(lsn).First().Epoch;
        return true;
    }

    /// <summary>
    /// Deletes segments whose records are all below <paramref name="keepFrom"/> and not needed for a start from the
    /// older of the two checkpoints. The active segment stays.
    /// </summary>
    /// <returns>The number of released bytes.</returns>
    /// <exception cref="WalBrokenException">The log is broken.</exception>
    public long TruncatePrefix(Lsn keepFrom)
    {
        ThrowIfBroken();
        var freed = 0L;
        lock (_removing)
        {
            while (TakeOldest(keepFrom) is { } segment)
            {
                RemoveDurably(segment.Path);
                freed += segment.Capacity;
            }
        }

        return freed;
    }

    /// <summary>
    /// Durably removes the records from an LSN on, because a new leader's log differs from there. Does nothing after
    /// the last record.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The LSN is not above the newest checkpoint, whose state contains the records before.
    /// </exception>
    /// <exception cref="DiskFullException">There is no space for the intent, and nothing has changed.</exception>
    /// <exception cref="WalBrokenException">
    /// The log is broken. A restart completes a truncation that had begun.
    /// </exception>
    public void TruncateSuffix(Lsn from)
    {
        using var only = EnterAppender();
        ThrowIfBroken();
        if (from > _lastLsn)
            return;
        if (from <= CheckpointLsn || from < FirstLsn)
            throw new ArgumentException(
                $"records up to checkpoint {CheckpointLsn}, and those before {FirstLsn}, cannot be removed",
                nameof(from)
            );
        LeaveJournal();
        try
        {
            lock (_removing)
            {
                SuffixTruncation.Begin(_files, _range, _incarnation, from);
                Interlocked.Increment(ref _replacements); // running replays stop here
                _file.Dispose();
                SuffixTruncation.Complete(_files, _end, from);
                Reload();
            }
        }
        catch (DiskFullException)
            when (_replacements % 2 == 0 && _files.FileSystem.IsMissing(SuffixTruncation.PathIn(Directory)))
        {
            throw; // it had not begun. The intent alone cannot tell, because the last step deletes it
        }
        catch (Exception exception)
        {
            throw Break("truncating the suffix failed", exception);
        }
    }

    /// <summary>Tries again to delete the files that were in use.</summary>
    /// <exception cref="WalBrokenException">The log is broken.</exception>
    /// <returns>Whether a checkpoint may have gone.</returns>
    internal bool DeleteLeftovers()
    {
        lock (_removing)
        {
            ThrowIfBroken();
            try
            {
                return Leftovers.Retry();
            }
            catch (Exception exception)
            {
                throw Break("deleting a file failed", exception);
            }
        }
    }

    private void RemoveDurably(string path)
    {
        try
        {
            Leftovers.DeleteSegment(path);
        }
        catch (Exception exception)
        {
            throw Break("deleting a segment failed", exception);
        }
    }

    private void Reload()
    {
        Debug.Assert(_appender.IsHeldByCurrentThread && _removing.IsHeldByCurrentThread);
        Debug.Assert(_replacements % 2 == 1, "readers know that the files are being replaced");
        Debug.Assert(_tail.IsEmpty, "the log has left the journal");
        var recovery = new LogRecovery(_files, _end, _range, _incarnation);
        // Not Open: it would delete the temporary files of a checkpoint or snapshot that is being written.
        recovery.Read();
        Leftovers.ReclaimSegments();
        _active = recovery.Segments[^1];
        _file = _files.FileSystem.Open(_active.Path);
        _markedClosed = false;
        lock (_gate)
        {
            var removed = _segments.Sum(s => s.End) - recovery.Segments.Sum(s => s.End);
            _appendedBytes = Math.Max(_checkpointedBytes, _appendedBytes - removed);
            _segments.Clear();
            _segments.AddRange(recovery.Segments);
            (_lastLsn, _lastEpoch, _lastTimestamp) = (
                _segments[^1].LastLsn,
                recovery.LastEpoch,
                recovery.LargestTimestamp
            );
            Interlocked.Increment(ref _replacements);
        }
    }

    private IEnumerable<WalRecord> Replay(Lsn from)
    {
        var (spans, tail, replacements) = Snapshot(from);
        foreach (var span in spans)
        {
            using var file = OpenForReplay(span.Path, replacements);
            using var records = new LogReader(file, span).Read(from).GetEnumerator();
            while (MoveNext(records, replacements))
                yield return records.Current;
        }

        foreach (var record in WalRecordCodec.Enumerate(tail))
        {
            ThrowIfReplaced(replacements);
            yield return record;
        }
    }

    private bool MoveNext(IEnumerator<WalRecord> records, int replacements)
    {
        bool more;
        try
        {
            more = records.MoveNext();
        }
        catch (WalCorruptionException)
        {
            ThrowIfReplaced(replacements); // another file may have taken the same name
            throw;
        }

        ThrowIfReplaced(replacements);
        return more;
    }

    /// <summary>
    /// Readers open files by name, and a truncation or a snapshot may replace those files at any time. So a reader
    /// remembers this count first, and trusts what it has read only if the count is unchanged.
    /// </summary>
    private int CurrentReplacements()
    {
        var replacements = Volatile.Read(ref _replacements);
        if (replacements % 2 == 0)
            return replacements;
        ThrowIfBroken(); // the replacement has failed for good
        throw new LogReplacedException();
    }

    private void ThrowIfReplaced(int replacements)
    {
        if (Volatile.Read(ref _replacements) != replacements)
            throw new LogReplacedException();
    }

    private (List<SegmentSpan> Spans, byte[] Tail, int Replacements) Snapshot(Lsn from)
    {
        var replacements = CurrentReplacements();
        lock (_gate)
        {
            ThrowIfReplaced(replacements);
            if (from < _segments[0].Header.FirstLsn)
                throw new LogTruncatedException(_segments[0].Header.FirstLsn);
            List<SegmentSpan> spans =
            [
                .. _segments
                    .Where(s => s.LastLsn >= from)
                    .Select(s => new SegmentSpan(s.Path, s.Salt, s.Index.OffsetAtOrBefore(from), s.End)),
            ];
            return (spans, CopyTail(from), replacements);
        }
    }

    private IWalFile OpenForReplay(string path, int replacements)
    {
        try
        {
            return _files.FileSystem.OpenRead(path);
        }
        catch (FileNotFoundException)
        {
            ThrowIfReplaced(replacements);
            throw new LogTruncatedException(FirstLsn); // deleted since the enumeration began
        }
    }

    private Segment? TakeOldest(Lsn keepFrom)
    {
        Debug.Assert(_removing.IsHeldByCurrentThread);
        var needed = _checkpoints.Protected.Next;
        var limit = keepFrom < needed ? keepFrom : needed;
        lock (_gate)
        {
            if (_segments.Count < 2)
                return null;
            var oldest = _segments[0];
            if (oldest.LastLsn >= limit)
                return null;
            _segments.RemoveAt(0);
            _counters = _counters with { RecycledSegments = _counters.RecycledSegments + 1 };
            return oldest;
        }
    }
}
