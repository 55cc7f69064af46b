using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// The durable log of one replica: segment files, to which records are appended in LSN order, and checkpoints, which
/// allow old segments to be deleted. See docs/formats/wal.md.
/// </summary>
/// <remarks>
/// <para>
/// An append is one write and one <c>fdatasync</c>. When it returns, its records are durable. When it throws
/// <see cref="DiskFullException"/>, none of them was written. After any other failure the log is
/// <see cref="WalStatus.Broken"/> for good: only a restart can tell what the disk has of that append.
/// </para>
/// <para>
/// Only one caller at a time may use <see cref="Append"/>, <see cref="EnsureRoom"/>, <see cref="TruncateSuffix"/>,
/// <see cref="SnapshotInstall.Commit"/> and <see cref="Dispose"/>; a second one gets an exception. Meanwhile other
/// threads may replay, call <see cref="TruncatePrefix"/>, write a checkpoint or a snapshot, and read all properties.
/// Readers end with <see cref="LogReplacedException"/> if the suffix is truncated or a snapshot replaces the log.
/// </para>
/// </remarks>
internal sealed partial class WriteAheadLog : IDisposable
{
    private readonly WalOptions _options;
    private readonly SegmentFiles _files;
    private readonly LogEnd _end;
    private readonly CheckpointStore _checkpoints;
    private readonly RangeId _range;
    private readonly Guid _incarnation;

    // Held by the current appender, and while a checkpoint ends the active segment. Taken before the other locks.
    private readonly Lock _appender = new();

    // Held while files are deleted or replaced, so that truncations, snapshots and new checkpoints exclude each other.
    // Taken before the gate.
    private readonly Lock _removing = new();

    // Guards the following fields. Never held during I/O.
    private readonly Lock _gate = new();
    private readonly List<Segment> _segments;
    private Lsn _lastLsn;
    private Epoch _lastEpoch;
    private Timestamp _lastTimestamp;
    private WalStatus _status;
    private string _statusReason = "";

    // The disk is full; later appends may have used the reserve and do not prove that there is space again.
    private bool _onReserve;
    private Exception? _brokenBy;
    private volatile bool _isOutOfMemory;
    private WalCounters _counters;
    private long _appendedBytes;
    private long _checkpointedBytes;

    // Odd while files are being replaced that readers may have open or are about to open; see ThrowIfReplaced.
    private int _replacements;

    // Used only by the current appender. The segment's own fields change under the gate.
    private Segment _active;
    private IWalFile _file;
    private bool _markedClosed;
    private bool _isRoomPromised; // by EnsureRoom, for the next append
    private bool _activeIsOfReserve; // its free space belongs to the reserve
    private bool _disposed;
    private int _appending;

    private WriteAheadLog(
        WalOptions options,
        IWalFileSystem fileSystem,
        string directory,
        RangeId range,
        Guid incarnation
    )
    {
        _options = options;
        _range = range;
        _incarnation = incarnation;
        CheckpointFactor = 1 + (incarnation.ToByteArray()[^1] / 512.0);
        _files = new(fileSystem, directory, options);
        _end = new(fileSystem, directory, incarnation, options.Ends);
        var recovery = new LogRecovery(_files, _end, range, incarnation);
        try
        {
            recovery.Open(options.FirstSegmentBytes);
        }
        catch (ShortLogException loss)
        {
            // A log that ends before its checkpoint needs more than a lower slot.
            if (ReadCheckpoints().Newest > loss.LastLsn)
                throw new WalCorruptionException(loss.File, loss.Offset, loss.Reason);
            throw;
        }

        _checkpoints = ReadCheckpoints();
        _segments = recovery.Segments;
        (_lastLsn, _lastEpoch, _lastTimestamp) = (_segments[^1].LastLsn, recovery.LastEpoch, recovery.LargestTimestamp);
        _markedClosed = recovery.ClosedCleanly;
        CheckAgainstCheckpoint(_checkpoints.Newest);
        _appendedBytes = _segments.Sum(s => s.End);
        _checkpointedBytes = _segments.Sum(s =>
            s.LastLsn <= CheckpointLsn ? s.End : s.Index.OffsetAtOrBefore(CheckpointLsn.Next)
        );
        Recovery = new(
            recovery.Created,
            _segments.Count,
            recovery.Records,
            recovery.TornBytes,
            recovery.TornFile,
            recovery.TornOffset,
            CheckpointLsn,
            recovery.ClosedCleanly
        );
        _wasOpenedBloated = IsBloated();
        _active = _segments[^1];
        _file = fileSystem.Open(_active.Path);

        CheckpointStore ReadCheckpoints() => new(this, _removing, fileSystem, directory, range, incarnation);
    }

    /// <summary>What opening found and repaired.</summary>
    public WalRecovery Recovery { get; }

    /// <summary>The replica's directory.</summary>
    public string Directory => _files.Directory;

    /// <summary>The oldest record in the log; the next one to append if the log is empty.</summary>
    public Lsn FirstLsn
    {
        get
        {
            lock (_gate)
                return _segments[0].Header.FirstLsn;
        }
    }

    /// <summary>The last durable record; zero if there never was one.</summary>
    public Lsn LastLsn
    {
        get
        {
            lock (_gate)
                return _lastLsn;
        }
    }

    /// <summary>The epoch of the last record.</summary>
    public Epoch LastEpoch
    {
        get
        {
            lock (_gate)
                return _lastEpoch;
        }
    }

    /// <summary>The largest timestamp up to the last record, including deleted segments.</summary>
    public Timestamp LastTimestamp
    {
        get
        {
            lock (_gate)
                return _lastTimestamp;
        }
    }

    /// <summary>The newest checkpoint, after which replay begins; zero if there is none.</summary>
    public Lsn CheckpointLsn => _checkpoints.Newest;

    /// <summary>Checkpoints that were found invalid. An operator should know about them.</summary>
    public IReadOnlyList<InvalidCheckpoint> InvalidCheckpoints => _checkpoints.Invalid;

    /// <summary>The log's state.</summary>
    public WalStatus Status
    {
        get
        {
            lock (_gate)
                return _status;
        }
    }

    /// <summary>Whether the log is broken because memory ran out, and not because the disk failed.</summary>
    internal bool IsOutOfMemory => _isOutOfMemory;

    /// <summary>Whether the log is broken because a call on a file failed, and not because of damage.</summary>
    internal bool HasDiskFailed
    {
        get
        {
            lock (_gate)
                return WalIOException.IsCause(_brokenBy);
        }
    }

    internal Leftovers Leftovers => _files.Leftovers;

    /// <summary>Why the log is not healthy; empty if it is.</summary>
    public string StatusReason
    {
        get
        {
            lock (_gate)
                return _statusReason;
        }
    }

    /// <summary>
    /// The size of the log that a recovery would replay. After a restart it is exact only to the spacing of the segment
    /// index.
    /// </summary>
    public long BytesSinceCheckpoint
    {
        get
        {
            lock (_gate)
                return _appendedBytes - _checkpointedBytes;
        }
    }

    /// <summary>
    /// About how many bytes a new replica needs: the newest checkpoint and the records after it, without the frames of
    /// their batches.
    /// </summary>
    public long BytesToCopy
    {
        get
        {
            var counters = Counters;
            var frames = counters.Bytes == 0 ? 0 : (double)counters.Batches * BatchFrame.Bytes / counters.Bytes;
            return _checkpoints.NewestBytes + (long)(BytesSinceCheckpoint * (1 - frames));
        }
    }

    /// <summary>The size of the newest checkpoint; zero without one.</summary>
    internal long CheckpointBytes => _checkpoints.NewestBytes;

    internal long ReservedFreeBytes => _options.ReservedFreeBytes;

    /// <summary>New segments leave so many bytes free, beside <see cref="ReservedFreeBytes"/>.</summary>
    internal void LeaveFree(Func<long> bytes) => _files.NodeReserve = bytes;

    /// <summary>Counters for metrics.</summary>
    public WalCounters Counters
    {
        get
        {
            lock (_gate)
                return _counters;
        }
    }

    /// <summary>Allocated bytes of all segments.</summary>
    public long AllocatedBytes
    {
        get
        {
            lock (_gate)
                return _segments.Sum(s => s.Capacity);
        }
    }

    /// <summary>
    /// The first record of the oldest segment such that this segment and all later ones have at most so many bytes. At
    /// least the last segment counts.
    /// </summary>
    public Lsn FirstWithin(long bytes)
    {
        lock (_gate)
        {
            var index = _segments.Count - 1;
            for (bytes -= _segments[index].End; index > 0 && bytes >= _segments[index - 1].End; index--)
                bytes -= _segments[index - 1].End;
            return _segments[index].Header.FirstLsn;
        }
    }

    /// <summary>
    /// Opens a replica's log and recovers it after a crash, or creates it. The log must be created before any other
    /// file of the replica.
    /// </summary>
    /// <param name="options">Sizes.</param>
    /// <param name="directory">The replica's own directory. It is created if it is missing.</param>
    /// <param name="range">The range. The log of another one is refused.</param>
    /// <param name="incarnation">The replica's incarnation. The log of another one is refused.</param>
    /// <exception cref="WalCorruptionException">Acknowledged data is damaged or missing.</exception>
    /// <exception cref="DiskFullException">There is no space to create or repair the log. Nothing is lost.</exception>
    /// <exception cref="WalIOException">A system call failed.</exception>
    public static WriteAheadLog Open(
        WalOptions options,
        IWalFileSystem fs,
        string directory,
        RangeId range,
        Guid incarnation
    ) => OpenInTurns(options, fs, directory, range, incarnation, turns: null);

    /// <summary>The same for a log that takes part in the turns of its node.</summary>
    internal static WriteAheadLog OpenInTurns(
        WalOptions options,
        IWalFileSystem fs,
        string directory,
        RangeId range,
        Guid incarnation,
        WriteTurns? turns
    )
    {
        options.Check(nameof(options));
        if (!options.NeedsDirectory)
            DurableDirectory.Create(fs, directory);
        var log = new WriteAheadLog(options, fs, directory, range, incarnation) { Turns = turns };
        try
        {
            // Recovery has made all records durable, and the slot that it read may be only in the system's cache.
            if (!log.Recovery.ClosedCleanly || log._end.Durable.Last < log._lastLsn)
                log._end.Raise(log._lastLsn);
            return log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>
    /// A factor of 1 to 1.5 for the bounds of <see cref="ShouldCheckpoint"/>. It comes from the replica's random
    /// incarnation. All replicas of a range log the same bytes, and without it they would write their checkpoints at
    /// the same time.
    /// </summary>
    public double CheckpointFactor { get; }

    /// <summary>
    /// Whether a checkpoint is worth writing: the log since the last one has outgrown the state or that checkpoint. The
    /// second condition matters for a state that only grows and is always larger than the log. It gets its next
    /// checkpoint when it has doubled, times <see cref="CheckpointFactor"/>.
    /// </summary>
    public bool ShouldCheckpoint(long stateBytes) =>
        BytesSinceCheckpoint
        > Math.Max(_options.MinCheckpointBytes, Math.Min(stateBytes, _checkpoints.NewestBytes)) * CheckpointFactor;

    /// <summary>
    /// Begins a checkpoint of a state that contains at least every record up to <paramref name="startLsn"/>.
    /// </summary>
    /// <param name="startLsn">
    /// Replay will begin after this record. The state may contain later records, so applying a record again must change
    /// nothing.
    /// </param>
    /// <param name="meta">The owner's description of the state, at most 16 MiB.</param>
    /// <param name="pace">Limits the rate of writing; null for full speed.</param>
    /// <exception cref="ArgumentException">The LSN is not durable here, or is below the newest checkpoint.</exception>
    /// <exception cref="DiskFullException">The disk is full. The log continues.</exception>
    public CheckpointWriter BeginCheckpoint(Lsn startLsn, ReadOnlySpan<byte> meta, CheckpointPace? pace = null) =>
        BeginCheckpoint(startLsn, meta, pace, hasRuns: false);

    /// <summary>The same with what only the log's owner knows.</summary>
    /// <param name="upTo">The largest timestamp up to <paramref name="startLsn"/>; zero for that of the log.</param>
    internal CheckpointWriter BeginCheckpoint(
        Lsn startLsn,
        ReadOnlySpan<byte> meta,
        CheckpointPace? pace,
        bool hasRuns,
        Timestamp upTo = default
    )
    {
        ThrowIfBroken();
        // Read first, so that a snapshot installed during the next lines is noticed.
        var installs = _checkpoints.Installs;
        if (!TryGetEpoch(startLsn, out var epoch))
            throw new ArgumentException($"LSN {startLsn} is not in the log (up to {LastLsn})", nameof(startLsn));
        Spill(); // the files must stay usable if the journal is lost
        long mark;
        lock (_gate)
            mark = _appendedBytes;
        return _checkpoints.Begin(
            _checkpoints.Header(startLsn, epoch, upTo.IsZero ? LastTimestamp : upTo, meta) with
            {
                HasRuns = hasRuns,
            },
            new(installs, mark),
            pace
        );
    }

    /// <summary>
    /// Opens the newest valid checkpoint. If the newest one is damaged, it is the older one (see
    /// <see cref="CheckpointReader.PassedOver"/>).
    /// </summary>
    /// <returns>Null if there is none and the log is complete from LSN 1.</returns>
    /// <exception cref="WalCorruptionException">
    /// The remaining checkpoints and the log do not give a complete state.
    /// </exception>
    /// <exception cref="LogReplacedException">A snapshot was installed during the call.</exception>
    public CheckpointReader? OpenNewestCheckpoint()
    {
        var replacements = CurrentReplacements();
        var before = CheckpointLsn;
        var reader = _checkpoints.OpenNewest();
        var lsn = reader?.Lsn ?? Lsn.Zero;
        if (reader is not null)
            reader.LargestOfLog = LastTimestamp;
        try
        {
            ThrowIfReplaced(replacements);
            if (lsn == before)
                return reader;
            CheckAgainstCheckpoint(lsn);
        }
        catch
        {
            reader?.Dispose();
            throw;
        }

        lock (_gate)
            _checkpointedBytes = 0; // overestimates: the whole retained log counts
        return reader;
    }

    /// <summary>
    /// Closes the log. A healthy log gets a close mark. With it, the next opening recognizes damage to the last
    /// records, instead of taking it for an interrupted append.
    /// </summary>
    public void Dispose()
    {
        if (_disposed)
            return;
        using var only = EnterAppender();
        using var noSpill = _spilling.EnterScope();
        try
        {
            if (Status != WalStatus.Broken)
            {
                Spill();
                _end.NoteClosed();
            }

            _end.Sync(); // the close mark may share its block with the last records
            if (Status != WalStatus.Broken && !_markedClosed && _active.Fits(0))
                SegmentFiles.WriteMark(_file, _active, BatchFrameKind.Close);
        }
        catch (Exception exception)
        {
            Break("closing failed", exception);
        }
        finally
        {
            _disposed = true;
            _end.Abandon();
            _file.Dispose();
        }
    }

    /// <summary>
    /// Says that the owner cannot go on without a record, which must be in a segment. A log that loses it counts as
    /// damaged, and not just as short.
    /// </summary>
    internal void MarkVital(Lsn lsn)
    {
        if (lsn > _end.Durable.Vital)
            _end.Raise(lsn, vital: lsn);
    }

    internal void CheckpointCommitted(CheckpointWriter writer)
    {
        lock (_gate)
        {
            _checkpointedBytes = writer.Origin.Mark;
            _counters = _counters with { Checkpoints = _counters.Checkpoints + 1 };
        }
    }

    /// <summary>Ends the log's service for good. The first reason stays.</summary>
    internal WalBrokenException Break(string reason, Exception cause)
    {
        if (OutOfMemory.IsCause(cause))
            BreakOutOfMemory();
        lock (_gate)
        {
            if (_status != WalStatus.Broken)
                (_status, _statusReason, _brokenBy) = (WalStatus.Broken, $"{reason}: {cause.Message}", cause);
            return new(_statusReason, cause);
        }
    }

    /// <summary>
    /// Ends the log's service, because it or its owner may be half changed in memory. The files are as after a kill of
    /// the process. Allocates nothing.
    /// </summary>
    internal void BreakOutOfMemory()
    {
        lock (_gate)
        {
            if (_status != WalStatus.Broken)
                (_status, _statusReason, _isOutOfMemory) = (WalStatus.Broken, OutOfMemory.Reason, true);
        }
    }

    private void CheckAgainstCheckpoint(Lsn checkpoint)
    {
        var first = _segments[0].Header.FirstLsn;
        if (checkpoint.Next < first)
            throw new WalCorruptionException(
                Directory,
                0,
                $"the log begins at LSN {first}, but the newest valid checkpoint ends at {checkpoint}"
            );
        if (checkpoint > _lastLsn)
            throw new WalCorruptionException(
                _segments[^1].Path,
                _segments[^1].End,
                $"the log ends at LSN {_lastLsn}, before its checkpoint {checkpoint}"
            );
    }

    private void ThrowIfBroken()
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        lock (_gate)
        {
            if (_status == WalStatus.Broken)
                throw new WalBrokenException(_statusReason, _brokenBy);
        }
    }
}
