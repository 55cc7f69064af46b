using System.Diagnostics;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Wal;

/// <content>Appending and rotation.</content>
internal sealed partial class WriteAheadLog
{
    /// <summary>
    /// Makes a batch durable with one write and one <c>fdatasync</c>. If the batch does not fit, a new segment is
    /// created first.
    /// </summary>
    /// <param name="batch">
    /// A batch that is not empty. It must begin at the LSN after <see cref="LastLsn"/>, with an epoch of at least
    /// <see cref="LastEpoch"/>.
    /// </param>
    /// <exception cref="DiskFullException">
    /// The disk is full. Nothing of the batch is in the log, and the append may be repeated.
    /// </exception>
    /// <exception cref="WalBrokenException">
    /// The log is broken. Whether this batch survives a restart is unknown.
    /// </exception>
    /// <exception cref="ArgumentException">The batch does not continue the log.</exception>
    public void Append(WalBatch batch)
    {
        using var only = EnterAppender();
        ThrowIfBroken();
        if (batch.IsEmpty || batch.First != _lastLsn.Next)
            throw new ArgumentException(
                $"the batch begins at LSN {batch.First}, the log continues at {_lastLsn.Next}",
                nameof(batch)
            );
        if (batch.FirstEpoch < _lastEpoch)
            throw new ArgumentException($"the batch has epoch {batch.FirstEpoch}, the log {_lastEpoch}", nameof(batch));

        Spill();
        var framedBytes = BatchFrame.Bytes + batch.RecordBytes;
        if (!_active.Fits(framedBytes))
            Rotate(framedBytes, LogRoom.Unreserved);
        _isRoomPromised = false;
        try
        {
            WriteFrame(batch);
        }
        catch (Exception exception) // also a full disk: after a successful allocation it may have torn the write
        {
            throw Break("writing a batch failed", exception);
        }

        (_markedClosed, _endsWithBatch) = (false, true);
        lock (_gate)
        {
            NoteWritten(batch);
            NoteAppended(batch, batch.RecordBytes);
            if (!_onReserve)
                (_status, _statusReason) = (WalStatus.Healthy, "");
        }
    }

    /// <summary>
    /// Allocates the disk space for an append, so that a leader learns of a full disk before it sends the records to
    /// followers. It does nothing if the active segment has enough unreserved space. Until the log changes in another
    /// way, a batch up to this size cannot fail with <see cref="DiskFullException"/>.
    /// </summary>
    /// <param name="recordBytes">The size of the batch (<see cref="WalBatch.Bytes"/>).</param>
    /// <exception cref="ArgumentOutOfRangeException">
    /// The size is negative or more than <see cref="WalBatch.MaxBytes"/>.
    /// </exception>
    /// <exception cref="DiskFullException">
    /// The disk is full. The log is unchanged, and the call may be repeated.
    /// </exception>
    /// <exception cref="WalBrokenException">The log is broken.</exception>
    public void EnsureRoom(int recordBytes) => Allocate(recordBytes, LogRoom.Unreserved);

    /// <summary>
    /// Does the same for a leader's first record, without which nothing can be read. It may use up to half of the
    /// reserved space; the rest is for checkpoints. The log stays <see cref="WalStatus.DiskFull"/>, also after the
    /// append, until there is enough unreserved space.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// The disk is full. The log is unchanged, and the call may be repeated.
    /// </exception>
    /// <exception cref="WalBrokenException">The log is broken.</exception>
    public void EnsureRoomFromReserve(int recordBytes) => Allocate(recordBytes, LogRoom.LeaderStart);

    /// <summary>Does the same for any kind of batch.</summary>
    internal void Allocate(int recordBytes, LogRoom room)
    {
        var fromReserve = room != LogRoom.Unreserved;
        ArgumentOutOfRangeException.ThrowIfNegative(recordBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(recordBytes, WalBatch.MaxBytes);
        using var only = EnterAppender();
        ThrowIfBroken();
        var framedBytes = BatchFrame.Bytes + recordBytes;
        if (!FitsBehindTail(framedBytes) || (_activeIsOfReserve && !fromReserve))
            Rotate(framedBytes, room);
        _isRoomPromised = true;
        lock (_gate)
        {
            if (fromReserve)
                _onReserve = _status == WalStatus.DiskFull;
            else
                (_onReserve, _status, _statusReason) = (false, WalStatus.Healthy, "");
        }
    }

    /// <summary>The free bytes that <see cref="LogRoom.Awaited"/> may take; zero if the disk does not tell.</summary>
    internal long MeasureReserve()
    {
        try
        {
            return Math.Max(0, _files.FileSystem.FreeBytes(_files.Directory) - _options.AwaitedFloor);
        }
        catch (IOException)
        {
            return 0;
        }
    }

    /// <summary>Begins the segment that an append needs. Without room for it the log is full.</summary>
    private void Rotate(int neededBytes, LogRoom room)
    {
        try
        {
            var wanted = Math.Clamp(_active.Capacity * 2, _options.FirstSegmentBytes, _options.MaxSegmentBytes);
            BeginSegment(wanted, neededBytes, room);
        }
        catch (DiskFullException exception)
        {
            lock (_gate)
                (_status, _statusReason) = (WalStatus.DiskFull, exception.Message);
            throw;
        }
    }

    /// <summary>
    /// The new segment is durable before the old one is sealed. So a seal without a next segment proves that a file was
    /// lost, and so do records after an unsealed segment. If the active segment is empty, the new one has the same name
    /// and replaces it.
    /// </summary>
    private void BeginSegment(long wantedBytes, int neededBytes, LogRoom room)
    {
        Debug.Assert(_appender.IsHeldByCurrentThread);
        Debug.Assert(!_gate.IsHeldByCurrentThread, "the gate is never held during I/O");
        Spill();
        Debug.Assert(_active.LastLsn == _lastLsn, "a segment is sealed only after its tail");
        var full = _active;
        var replaces = _lastLsn.Next == full.Header.FirstLsn;
        Segment next;
        try
        {
            next = replaces
                ? ReplaceActive(wantedBytes, neededBytes, room)
                : CreateNext(wantedBytes, neededBytes, room);
        }
        catch (Exception exception) when (exception is not DiskFullException)
        {
            throw Break("creating a segment failed", exception);
        }

        try
        {
            using var sealing = _file;
            _file = _files.FileSystem.Open(next.Path);
            if (!replaces)
                SegmentFiles.WriteMark(sealing, full, BatchFrameKind.Seal);
        }
        catch (Exception exception)
        {
            throw Break("sealing a segment failed", exception);
        }

        _active = next;
        lock (_gate)
        {
            if (replaces)
                _segments.RemoveAt(_segments.Count - 1);
            else
                full.ExtendByMark();
            _segments.Add(next);
            _counters = _counters with
            {
                Rotations = _counters.Rotations + 1,
                Syncs = _counters.Syncs + (replaces ? 0 : 1),
            };
        }
    }

    /// <summary>Closes the active segment first, because Windows replaces no open file.</summary>
    private Segment ReplaceActive(long wantedBytes, int neededBytes, LogRoom room)
    {
        _file.Dispose();
        try
        {
            return CreateNext(wantedBytes, neededBytes, room);
        }
        catch (DiskFullException)
        {
            _file = _files.FileSystem.Open(_active.Path);
            throw;
        }
    }

    private Segment CreateNext(long wantedBytes, int neededBytes, LogRoom room)
    {
        SegmentHeader header = new(_range, _incarnation, _lastLsn.Next, _lastEpoch, _lastTimestamp);
        try
        {
            var segment = _files.Create(header, wantedBytes, neededBytes);
            lock (_gate)
                (_onReserve, _activeIsOfReserve, _status, _statusReason) = (false, false, WalStatus.Healthy, "");
            return segment;
        }
        catch (DiskFullException exception) when (room != LogRoom.Unreserved)
        {
            var segment = _files.CreateFromReserve(header, neededBytes, room);
            lock (_gate)
                (_onReserve, _activeIsOfReserve, _status, _statusReason) = (
                    true,
                    true,
                    WalStatus.DiskFull,
                    exception.Message
                );
            return segment;
        }
    }

    private void WriteFrame(WalBatch records)
    {
        Debug.Assert(_appender.IsHeldByCurrentThread || _spilling.IsHeldByCurrentThread);
        Debug.Assert(!_gate.IsHeldByCurrentThread, "the gate is never held during I/O");
        if (JournalFaults.SlotBeforeFlush)
            _end.Raise(records.Last);
        _file.Write(_active.End, records.Framed(_active.Salt));
        _file.SyncData();
        _end.Raise(records.Last);
    }

    /// <summary>The active segment has another frame.</summary>
    private void NoteWritten(WalBatch records)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        Debug.Assert(records.First == _active.LastLsn.Next, "the segments have no gap");
        Debug.Assert(_active.Fits(BatchFrame.Bytes + records.RecordBytes), "the frame's room was allocated");
        _active.Extend(records.First, records.Last, BatchFrame.Bytes + records.RecordBytes);
        _counters = _counters with { Syncs = _counters.Syncs + 1 };
    }

    /// <summary>The log ends with these records now, of which so many bytes are new.</summary>
    private void NoteAppended(WalBatch records, int newBytes)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread && _appender.IsHeldByCurrentThread);
        Debug.Assert(records.Last > _lastLsn && records.LastEpoch >= _lastEpoch, "LSNs and epochs never go back");
        _counters = _counters with
        {
            Batches = _counters.Batches + 1,
            Records = _counters.Records + (long)(records.Last.Value - _lastLsn.Value),
            Bytes = _counters.Bytes + BatchFrame.Bytes + newBytes,
        };
        _appendedBytes += BatchFrame.Bytes + newBytes;
        (_lastLsn, _lastEpoch) = (records.Last, records.LastEpoch);
        _lastTimestamp = Timestamp.Later(_lastTimestamp, records.LargestTimestamp);
    }

    private AppenderScope EnterAppender()
    {
        if (Interlocked.Exchange(ref _appending, 1) != 0)
            throw new InvalidOperationException("the log is being changed by another caller");
        _appender.Enter();
        return new(this);
    }

    private readonly struct AppenderScope(WriteAheadLog log) : IDisposable
    {
        public void Dispose()
        {
            log._appender.Exit();
            Volatile.Write(ref log._appending, 0);
        }
    }
}
