using System.Diagnostics;

namespace GrainDb.Engine.Wal.Journals;

/// <summary>
/// Makes the tails of all logs of a node durable, with one flush for each turn. It fills the two halves of its file in
/// alternating laps. See docs/protocols/turns.md.
/// <para>
/// What holds: a log's segments and its last tail here, unless a mark follows that, are the whole log. A lap becomes
/// void only after its tails are spilled or parked. The current lap has room for a mark of each log. A journal that
/// refuses a frame only costs speed, because each log can still write to its own file.
/// </para>
/// Thread-safe. All methods block.
/// </summary>
/// <param name="path">Its file.</param>
/// <param name="sizes">Its bounds.</param>
/// <param name="park">Makes a tail durable that its segment does not take, or throws.</param>
internal sealed class Journal(IWalFileSystem files, string path, JournalSizes sizes, Action<JournalTail> park)
    : IDisposable
{
    public const string FileName = "journal";

    private const int MarkBytes = FrameHeader.Bytes + JournalEntry.Bytes;

    // Held while laps end, and while the file is emptied or started. Taken before the lock of any tail.
    private readonly Lock _upkeep = new();

    // Held while the slot is synced or closed, so that a sync never waits for a lap. Taken before the next lock.
    private readonly Lock _syncingSlot = new();

    // Guards the following fields, and is held while a frame is written. Taken after the locks of tails.
    private readonly Lock _writing = new();

    // The logs with entries that a replay would use, each with the lap of its last one.
    private readonly Dictionary<Guid, (WriteAheadLog Log, ulong Lap)> _logs = [];
    private volatile State _state;
    private volatile int _previousBytes;
    private IWalFile? _file;
    private volatile JournalEnd? _slot;
    private JournalHeader _header;
    private ulong _lap;
    private int _end;

    private enum State
    {
        Empty,
        Open,

        /// <summary>It takes no frames until it was emptied.</summary>
        Stopped,

        /// <summary>The file may belong to another process by now.</summary>
        Disposed,
    }

    public JournalSizes Sizes => sizes;

    public bool IsOpen => _state == State.Open;

    /// <summary>Whether <see cref="EndPreviousLap"/> must run before the current lap is full.</summary>
    public bool HasPreviousLap => _previousBytes > 0;

    /// <summary>Durably empties a journal whose tails are all durable elsewhere. Needs no disk space.</summary>
    public static void EmptyFile(IWalFileSystem files, string path)
    {
        using var file = files.Open(path);
        file.Write(JournalHeader.StateOffset, [JournalHeader.Empty]);
        file.Sync();
        file.SetLength(JournalHeader.Bytes);
        file.Sync();
        files.SyncDirectory(Path.GetDirectoryName(path)!); // a replacement may have ended before this
    }

    /// <summary>Durably puts an empty journal in the place of any other.</summary>
    public static void Create(IWalFileSystem files, string path)
    {
        var temporary = path + WalFileNames.TemporarySuffix;
        using (var file = files.Create(temporary))
        {
            file.Write(0, default(JournalHeader).Encode());
            file.Sync();
        }

        files.Rename(temporary, path);
        files.SyncDirectory(Path.GetDirectoryName(path)!);
    }

    /// <summary>
    /// Begins to take frames, with an empty file. The file must exist, and have no tails of an earlier process.
    /// </summary>
    /// <param name="salt">Random.</param>
    /// <exception cref="IOException">The journal stays closed.</exception>
    public void Start(ulong salt)
    {
        lock (_upkeep)
        {
            Empty();
            if (_state != State.Empty)
                return;
            (_state, _header) = (State.Stopped, new(sizes.LapBytes, salt));
            _file = files.Open(path);
            _slot = JournalEnd.Create(files, path, salt);
            _file.Preallocate(_header.FileBytes);
            _file.Write(0, _header.Encode());
            _file.Sync();
            _file.Write(JournalHeader.StateOffset, [JournalHeader.InUse]);
            _file.Sync();
            _state = State.Open;
        }
    }

    /// <summary>Makes a frame durable, unless the journal is closed or full. The frame gets the outcome.</summary>
    public void Write(JournalFrame frame)
    {
        lock (_writing)
        {
            var needed = frame.Bytes.Length + ((_logs.Count + frame.Logs.Count) * MarkBytes) + FrameHeader.Bytes;
            if (!IsOpen || needed > sizes.LapBytes || (_end + needed > sizes.LapBytes && !TryBeginLap()))
                return;
            try
            {
                foreach (var log in frame.Logs)
                    _logs[log.Replica] = (log, _lap);
                WriteFrame(frame.Bytes, _previousBytes);
                Debug.Assert(_end + (_logs.Count * MarkBytes) <= sizes.LapBytes, "each log has room for its mark");
                frame.IsDurable = true;
            }
            catch (Exception exception)
            {
                frame.Failure = exception;
            }
        }
    }

    /// <summary>
    /// Spills or parks a replica's tail, and durably makes its entries void. This must precede each opening,
    /// truncation and replacement of its log, or a replay would write over what followed. The log must take no batch
    /// meanwhile.
    /// </summary>
    /// <exception cref="IOException">The entries may still count.</exception>
    public void Release(Guid replica)
    {
        WriteAheadLog? log;
        lock (_writing)
            log = _logs.GetValueOrDefault(replica).Log;
        log?.SpillOrPark(park);
        while (log is not null && !JournalFaults.TruncateBeforeMark && !TryMark(replica))
            Empty();
    }

    /// <summary>Makes the slot durable that says where the frames end. Frames and laps go on meanwhile.</summary>
    /// <inheritdoc cref="JournalEnd.Sync" path="/returns"/>
    public IOException? SyncEnd()
    {
        lock (_syncingSlot)
            return _slot?.Sync();
    }

    /// <summary>Spills all tails, so that a start after a crash has nothing to replay.</summary>
    /// <inheritdoc cref="Release" path="/exception"/>
    public void EndLap()
    {
        EndPreviousLap();
        lock (_writing)
        {
            if (IsOpen && _logs.Count > 0)
                TryBeginLap();
        }

        EndPreviousLap();
    }

    /// <summary>Spills the tails, and then declares the lap before the current one void.</summary>
    /// <inheritdoc cref="Release" path="/exception"/>
    public void EndPreviousLap()
    {
        lock (_upkeep)
        {
            if (!HasPreviousLap || !IsOpen)
                return;
            if (!JournalFaults.OverwriteBeforeSpill)
                SpillAll();
            lock (_writing)
            {
                if (!IsOpen)
                    return;
                WriteFrame(stackalloc byte[FrameHeader.Bytes], previousBytes: 0);
                _previousBytes = 0;
                foreach (var (replica, (_, lap)) in _logs)
                {
                    if (lap < _lap)
                        _logs.Remove(replica);
                }
            }
        }
    }

    /// <summary>
    /// Spills all tails, and removes every record from the file. It takes no frames until the next start.
    /// </summary>
    /// <inheritdoc cref="Release" path="/exception"/>
    public void Empty()
    {
        lock (_upkeep)
        {
            if (_state is State.Empty or State.Disposed)
                return;
            SpillAll(); // a tail that cannot be parked must leave the journal open for the marks of the others
            Stop(State.Stopped);
            SpillAll();
            try
            {
                EmptyFile(files, path);
            }
            catch (IOException)
            {
                Create(files, path);
            }

            lock (_writing)
            {
                _logs.Clear();
                (_state, _lap, _end, _previousBytes) = (State.Empty, 0, 0, 0);
            }
        }
    }

    /// <summary>Leaves the file as it is.</summary>
    public void Dispose()
    {
        lock (_upkeep)
            Stop(State.Disposed);
    }

    private void Stop(State state)
    {
        Debug.Assert(_upkeep.IsHeldByCurrentThread);
        using var noSync = _syncingSlot.EnterScope();
        lock (_writing)
        {
            _state = state;
            _file?.Dispose();
            _slot?.Dispose();
            (_file, _slot) = (null, null);
        }
    }

    private bool TryMark(Guid replica)
    {
        lock (_writing)
        {
            if (!_logs.ContainsKey(replica))
                return true;
            ObjectDisposedException.ThrowIf(_state == State.Disposed, this);
            if (!IsOpen)
                return false;
            Span<byte> frame = stackalloc byte[MarkBytes];
            new JournalEntry(EntryKind.Mark, new() { Replica = replica }, 0).Encode(frame[FrameHeader.Bytes..]);
            WriteFrame(frame, _previousBytes);
            return _logs.Remove(replica);
        }
    }

    private bool TryBeginLap()
    {
        Debug.Assert(_writing.IsHeldByCurrentThread);
        if (HasPreviousLap || _end == 0)
            return false;
        (_previousBytes, _end) = (_end, 0);
        _lap++;
        return true;
    }

    private void WriteFrame(Span<byte> frame, int previousBytes)
    {
        Debug.Assert(_writing.IsHeldByCurrentThread && IsOpen);
        Debug.Assert(_end + frame.Length <= sizes.LapBytes, "a frame stays in the half of its lap");
        Debug.Assert(previousBytes == _previousBytes || _upkeep.IsHeldByCurrentThread, "only the upkeep voids a lap");
        try
        {
            if (JournalFaults.SlotBeforeFlush)
                _slot!.Raise(_lap, _end + frame.Length);
            new FrameHeader(_lap, previousBytes, frame.Length - FrameHeader.Bytes).Encode(frame, _header.Salt);
            _file!.Write(_header.OffsetOf(_lap) + _end, frame);
            if (!JournalFaults.AnswerBeforeFlush)
                _file.SyncData();
            _end += frame.Length;
            _slot!.Raise(_lap, _end); // also without entries: a log whose lap is void is truncated without a mark
        }
        catch
        {
            _state = State.Stopped; // a sound frame after this one would look like corruption
            throw;
        }
    }

    /// <summary>One log that fails does not keep the tails of the others in memory.</summary>
    private void SpillAll()
    {
        Debug.Assert(_upkeep.IsHeldByCurrentThread && !_writing.IsHeldByCurrentThread);
        WriteAheadLog[] logs;
        lock (_writing)
            logs = [.. _logs.Values.Select(each => each.Log)];
        IOException? failure = null;
        foreach (var log in logs)
        {
            try
            {
                log.SpillOrPark(park);
            }
            catch (IOException exception)
            {
                failure = exception;
            }
        }

        if (failure is not null)
            throw failure;
    }
}
