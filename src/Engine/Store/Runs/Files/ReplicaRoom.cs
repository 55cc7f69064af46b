using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Runs;

/// <summary>The room of one open replica on its disk, and its claim on the <see cref="DiskReserve"/>.</summary>
internal sealed class ReplicaRoom : IDisposable
{
    private readonly RunStorage _storage;
    private readonly IWalFileSystem _files;
    private readonly WriteAheadLog _log;
    private readonly DiskReserve.Claim _claim;
    private readonly Lock _lending = new();
    private readonly Dictionary<long, long> _loans = [];
    private bool _isClosed;
    private volatile RefusedCheckpoint? _refused;
    private long _flushClaim;

    public ReplicaRoom(RunStorage storage, IWalFileSystem files, WriteAheadLog log)
    {
        (_storage, _files, _log, _claim) = (storage, files, log, storage.Reserve.Open(log.Directory));
        log.LeaveFree(() => storage.Reserve.Bytes);
    }

    private sealed record RefusedCheckpoint(long StateBytes, long Room);

    public RoomContention Contention { get; } = new();

    /// <summary>A flush leaves the room of one rewrite.</summary>
    private long FlushFloor => Math.Min(_storage.Reserve.Bytes, _storage.Sizes.FileBytes);

    /// <summary>What a flush may write. It takes of the reserve only what its checkpoint gives back.</summary>
    /// <param name="freedBytes">The log that its checkpoint deletes.</param>
    public long ForFlush(long freedBytes)
    {
        var room = Measure().WithReserve;
        var returned = freedBytes + (freedBytes / 4); // a run has more bytes than the log around a tiny version
        return Math.Max(room - FlushFloor, Math.Min(room, returned));
    }

    /// <summary>While a flush does not fit, the disk counts as full, and the logs leave its room free.</summary>
    /// <param name="lackingBytes">What the flush would have written; zero if it has.</param>
    public void NoteFlush(long lackingBytes)
    {
        var claim = lackingBytes == 0 ? 0 : lackingBytes + FlushFloor;
        Volatile.Write(ref _flushClaim, claim);
        _claim.Bytes = Math.Max(_claim.Bytes, claim);
    }

    /// <summary>Asks the disk. Call it without the gate.</summary>
    public FreeRoom Measure()
    {
        var withReserve = _files.FreeBytes(_log.Directory) - _log.ReservedFreeBytes;
        var withLoan = withReserve - _storage.Reserve.WriteBytes;
        return new(withLoan - _storage.Reserve.Bytes, withLoan, withReserve);
    }

    /// <summary>
    /// The rewrite of a file takes so much of the reserve, until that file is deleted. Zero returns it.
    /// </summary>
    public void Borrow(long file, long bytes)
    {
        lock (_lending)
        {
            if (_isClosed)
                return;
            _loans.Remove(file, out var before);
            if (bytes > 0)
                _loans[file] = bytes;
            _storage.Reserve.AddLent(bytes - before);
        }
    }

    /// <summary>
    /// Keeps room to write one file anew, or without runs the whole state. Half of the log's reserve is for that too.
    /// </summary>
    public void Claim(long stateBytes, bool hasRuns) =>
        _claim.Bytes = hasRuns
            ? Math.Max(Math.Min(stateBytes, _storage.Sizes.FileBytes), Volatile.Read(ref _flushClaim))
            : Math.Max(0, stateBytes - (_log.ReservedFreeBytes / 2));

    /// <summary>The same with runs, for a replica that frees no file without a flush.</summary>
    public void ClaimWithFlush(long stateBytes, long flushBytes) =>
        _claim.Bytes = Math.Min(stateBytes, _storage.Sizes.FileBytes) + flushBytes;

    /// <summary>A checkpoint without runs has filled the disk and was given up.</summary>
    public void NoteRefusedCheckpoint(long stateBytes) => _refused = new(stateBytes, Measure().WithReserve);

    public void NoteCheckpoint() => _refused = null;

    /// <summary>Whether a checkpoint would only fill the disk again, as the last one did.</summary>
    public bool WouldRefuseCheckpoint(long stateBytes) =>
        _refused is { } refused
        && stateBytes >= refused.StateBytes
        && Measure().WithReserve is var room
        && room <= refused.Room
        && room < stateBytes;

    public void Dispose()
    {
        lock (_lending)
        {
            _storage.Reserve.AddLent(-_loans.Values.Sum());
            _loans.Clear();
            _isClosed = true;
        }

        var (files, directory) = (_files, _log.Directory); // the claim must not keep the replica in memory
        _storage.Reserve.Close(directory, _claim, () => files.DirectoryExists(directory));
    }
}
