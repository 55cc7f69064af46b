using System.Diagnostics;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <content>
/// The newest records may be durable only in the node's journal. They form the tail, which is kept in memory until it
/// is spilled to the active segment as one ordinary frame. All its records have one epoch, and their room is allocated.
/// </content>
internal sealed partial class WriteAheadLog
{
    // Held during a spill, and from the staging of a batch until it is settled. Taken after the appender's lock.
    private readonly Lock _spilling = new();

    // Changed under that lock and the gate.
    private readonly WalBatch _tail = new();
    private ReadOnlyMemory<byte> _staged;
    private bool _isTailParked;

    // False while the files may end with a close mark, which promises that the log needs no journal.
    private bool _endsWithBatch;

    /// <summary>The turns of the node; null for a log that always writes to its own file.</summary>
    internal WriteTurns? Turns { get; private init; }

    internal Guid Replica => _incarnation;

    private TailPlace PlaceOfTail => new(_range, _incarnation, _active.Header.FirstLsn, _active.End);

    /// <summary>Does what <see cref="EnsureRoom"/> does, if that needs no waiting and no new segment.</summary>
    internal bool TryEnsureRoom(int recordBytes)
    {
        if (!_appender.TryEnter())
            return false;
        var hasRoom = HasPlainRoom(recordBytes);
        _isRoomPromised |= hasRoom;
        _appender.Exit();
        return hasRoom;
    }

    /// <summary>
    /// Adds checked records of one epoch to a turn's frame. Then the log stays locked until <see cref="Settle"/>.
    /// </summary>
    /// <returns>False if they must go to <see cref="Append"/>.</returns>
    internal bool TryStage(ReadOnlyMemory<byte> records, JournalFrame frame)
    {
        if (records.IsEmpty || Turns?.Takes(records.Length) != true || !_appender.TryEnter())
            return false;
        if (_spilling.TryEnter())
        {
            if (
                _staged.IsEmpty
                && _endsWithBatch
                && HasPlainRoom(records.Length)
                && BatchFrame.Bytes + _tail.RecordBytes + records.Length <= Turns.Journal.Sizes.TailBytes
                && WalRecordCodec.LsnOf(records.Span) == _lastLsn.Next
                && WalRecordCodec.EpochOf(records.Span) == _lastEpoch
                && frame.TryAdd(this, _tail.IsEmpty ? EntryKind.Begin : EntryKind.Continue, PlaceOfTail, records.Span)
            )
            {
                _staged = records;
                return true;
            }

            _spilling.Exit();
        }

        _appender.Exit();
        return false;
    }

    /// <summary>Adds the staged records to the tail if their frame is durable. A failed flush breaks the log.</summary>
    /// <returns>Whether they are in the log.</returns>
    internal bool Settle(JournalFrame frame)
    {
        Debug.Assert(_appender.IsHeldByCurrentThread && _spilling.IsHeldByCurrentThread && !_staged.IsEmpty);
        try
        {
            if (frame.Failure is { } failure)
                Break("writing the journal failed", failure);
            if (!frame.IsDurable)
                return false;
            _isRoomPromised = false;
            lock (_gate)
            {
                _tail.AddChecked(_staged.Span);
                Debug.Assert(_tail.First == _active.LastLsn.Next, "the tail continues its segment");
                Debug.Assert(_tail.LastEpoch == _lastEpoch, "all records of a tail have one epoch");
                Debug.Assert(_active.Fits(BatchFrame.Bytes + _tail.RecordBytes), "a spill needs no new room");
                NoteAppended(_tail, _staged.Length);
            }

            return true;
        }
        catch (OutOfMemoryException)
        {
            BreakOutOfMemory();
            return false;
        }
        finally
        {
            _staged = default;
            _spilling.Exit();
            _appender.Exit();
        }
    }

    /// <summary>Makes the tail durable in its segment. Any thread may call it.</summary>
    /// <exception cref="WalBrokenException">It failed. The journal keeps the tail until it is parked.</exception>
    internal void Spill()
    {
        lock (_spilling)
        {
            if (_tail.IsEmpty)
                return;
            try
            {
                if (_isTailParked)
                    throw new IOException("its tail is parked"); // the next opening owns the segment by now
                if (_disposed)
                    SpillClosed();
                else
                    WriteFrame(_tail);
                lock (_gate)
                {
                    NoteWritten(_tail);
                    _tail.Dispose();
                }
            }
            catch (Exception exception)
            {
                throw Break("writing a batch failed", exception);
            }
        }
    }

    /// <summary>Makes the tail durable outside the journal, also after the log has broken or was closed.</summary>
    /// <exception cref="IOException">It cannot be parked either. The journal keeps it, and tries again.</exception>
    internal void SpillOrPark(Action<JournalTail> park)
    {
        lock (_spilling)
        {
            try
            {
                if (!_isTailParked)
                    Spill();
            }
            catch (WalBrokenException)
            {
                park(new(PlaceOfTail, [_tail.Bytes]));
                _isTailParked = true;
            }
        }

        _end.Sync(); // before the journal gives the records up, and outside the lock, so that turns go on
    }

    private void SpillClosed()
    {
        Debug.Assert(_spilling.IsHeldByCurrentThread);
        try
        {
            if (!PlaceOfTail.TryWrite(_files.FileSystem, Directory, _tail))
                throw new FileNotFoundException($"{_active.Path} is missing");

            // Without the segment, nothing has proved that the directory still belongs to this replica.
            if (_files.FileSystem.FileExists(_active.Path))
                LogEnd.RaiseOffline(_files.FileSystem, Directory, _incarnation, _tail.Last, mayCreate: false);
        }
        catch (IOException)
        {
            if (!JournalFaults.DropUnseenTail)
                throw;
        }
    }

    /// <summary>Must precede each change of frames that are written.</summary>
    private void LeaveJournal()
    {
        Debug.Assert(_appender.IsHeldByCurrentThread);
        _endsWithBatch = false;
        try
        {
            Spill();
            Turns?.Journal.Release(_incarnation);
        }
        catch (Exception exception)
        {
            throw Break("writing the journal failed", exception);
        }
    }

    private bool HasPlainRoom(int recordBytes) =>
        !_disposed
        && !_activeIsOfReserve
        && Status == WalStatus.Healthy
        && FitsBehindTail(BatchFrame.Bytes + recordBytes);

    private bool FitsBehindTail(int framedBytes)
    {
        lock (_gate)
            return _active.Fits(framedBytes + (_tail.IsEmpty ? 0 : BatchFrame.Bytes + _tail.RecordBytes));
    }

    /// <summary>A copy of the tail's records from an LSN on.</summary>
    private byte[] CopyTail(Lsn from)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        var rest = _tail.Bytes.Span;
        while (!rest.IsEmpty && WalRecordCodec.LsnOf(rest) < from && WalRecordCodec.TryReadSize(rest, out var size))
            rest = rest[size..];
        return rest.ToArray();
    }
}
