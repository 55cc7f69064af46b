using System.Diagnostics;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// One replica of a partition of an eventual keyspace: its log, the states of its keys, the tree over them, and its
/// standing. It merges what others send, and gives the writes that it coordinates their dots.
/// <para>
/// What holds: everything readable is durable, and everything acknowledged is readable. A dot's counter is the LSN of
/// its record, and a state is in this log before it is sent. So no dot is given twice, even if a crash tears records
/// off, as long as no actor is used again after its records were lost. A context that names a dot of this replica
/// was made after that write, so it covers all earlier writes of the key by that actor.
/// </para>
/// <para>
/// After a crash the newest checkpoint and the records after it give the state. A record replaces what it names, so
/// records that a (fuzzy) checkpoint already has do no harm.
/// </para>
/// Operations queue. One flush at a time evaluates them in order, makes their records durable with one write and one
/// sync, then shows and answers them. A gate guards everything mutable. It is held for short sections and never across
/// an await or a write.
/// </summary>
internal sealed partial class EventualReplica : ILoggedReplica, IDisposable
{
    private const int CheckpointSliceBytes = 256 * 1024;

    private readonly HybridLogicalClock _clock;
    private readonly WriteAheadLog _log;
    private readonly GroupCommit<ReplicaBatch> _commits;
    private readonly Lock _gate = new();
    private readonly EventualStore _store;
    private readonly ConflictLog _conflicts = new();
    private readonly RequestMemory _requests;
    private readonly MemoryAccount _account;
    private ReplicaStanding _standing;
    private Lsn _applied;
    private long _checkpointedBytes; // of the states in the newest checkpoint
    private bool _isTorn;
    private volatile bool _disposed;
    private int _checkpointing;

    private EventualReplica(
        EventualReplicaOptions options,
        HybridLogicalClock clock,
        Action<Action> schedule,
        WriteAheadLog log,
        IWalFileSystem files
    )
    {
        Options = options;
        _account = new MemoryAccount(options.Memory, MemoryPart.Eventual);
        _clock = clock;
        _log = log;
        _store = new(_gate);
        _runFiles = options.Runs is { } runs ? new(runs, files, log, _gate) : null;
        _requests = new([options.Incarnation, .. options.LaterActors], options.Idempotency);
        _commits = new(log, options.GroupCommit, schedule, BeginBatch, Show);
    }

    /// <summary>Its identity and settings.</summary>
    public EventualReplicaOptions Options { get; }

    /// <summary>The partition.</summary>
    public RangeId Partition => Options.Partition;

    /// <summary>Its identity, and the first actor of its dots.</summary>
    public Guid Id => Options.Incarnation;

    /// <summary>What the other replicas have said of their memory.</summary>
    internal PeerMemory Peers { get; } = new();

    /// <summary>What recovery found.</summary>
    public WalRecovery Recovery => _log.Recovery;

    /// <summary>Its epoch, its configuration, and whether it counts for reads.</summary>
    public ReplicaStanding Standing
    {
        get
        {
            lock (_gate)
                return _standing;
        }
    }

    /// <summary>Why the log failed for good; null while it is sound.</summary>
    public string? BrokenReason => _log.Status == WalStatus.Broken ? _log.StatusReason : null;

    /// <inheritdoc/>
    public bool IsOutOfMemory => _log.IsOutOfMemory;

    bool ILoggedReplica.HasDiskFailed => _log.HasDiskFailed;

    /// <summary>Opens the replica and recovers it after a crash, or creates it.</summary>
    /// <param name="options">What it is.</param>
    /// <param name="clock">The node's clock; moved above every timestamp in the log.</param>
    /// <param name="schedule">Runs a flush, which blocks for the disk, on some thread that may wait.</param>
    /// <exception cref="WalCorruptionException">
    /// A file is damaged: the replica must not be used. Another one, of a new incarnation, has to replace it.
    /// </exception>
    /// <exception cref="UnknownFormatException">A newer program has written to it. Nothing may replace it.</exception>
    /// <exception cref="DiskFullException">There is no room to create or mend it; nothing is lost.</exception>
    /// <exception cref="WalIOException">A file cannot be read or written.</exception>
    public static EventualReplica Open(
        EventualReplicaOptions options,
        IWalFileSystem files,
        HybridLogicalClock clock,
        Action<Action> schedule
    )
    {
        var log = WriteAheadLog.OpenInTurns(
            options.Wal,
            files,
            options.Directory,
            options.Partition,
            options.Incarnation,
            options.Turns
        );
        EventualReplica? replica = null;
        try
        {
            replica = new EventualReplica(options, clock, schedule, log, files);

            // A checkpoint that cannot be read names no runs. They must stay, also if the opening fails.
            var allFiles = replica._runFiles?.Hold(runs: null);
            options.Runs?.Add(replica);
            replica.Recover();
            allFiles?.Dispose();
            return replica;
        }
        catch (Exception exception)
        {
            replica?.Dispose();
            log.Dispose();
            if (exception is InvalidDataException unknown)
                throw new UnknownFormatException(options.Directory, unknown);
            throw;
        }
    }

    /// <summary>What the replica holds.</summary>
    public EventualReplicaFigures GetFigures()
    {
        lock (_gate)
            return new(
                _store.Keys,
                _store.Bytes,
                _store.Conflicted,
                _store.Mortal,
                _conflicts.Total,
                _log.LastLsn,
                _standing,
                _store.Tree.Root,
                _log.Status,
                _log.Status == WalStatus.Healthy ? null : _log.StatusReason
            )
            {
                Idempotency = _requests.Figures,
                TableBytes = _store.AllocatedBytes,
            };
    }

    /// <summary>Conflicts that ended here after a position, oldest first.</summary>
    /// <param name="after">The position; zero for all that are kept.</param>
    /// <param name="limit">At most so many.</param>
    public IReadOnlyList<(Lsn Lsn, Interfaces.Eventual.ConflictRecord Record)> GetConflicts(Lsn after, int limit)
    {
        lock (_gate)
            return _conflicts.Page(after, limit);
    }

    /// <summary>Whether a round would forget a key: one that was deleted or expired before a timestamp.</summary>
    public bool HasForgettable(Interfaces.Keys.Timestamp notAfter) =>
        _store.Dead(notAfter, after: null, inRuns: true).Any(pair => !pair.Value.IsForgotten);

    /// <summary>Returns the <see cref="GarbageForecast"/>; null if the states cannot be read now.</summary>
    public Interfaces.Keys.Timestamp? ForecastGarbage()
    {
        try
        {
            return HasDamagedRun ? null : GarbageForecast.Of(_store);
        }
        catch (Exception exception) when (IsUnreadable(exception))
        {
            return null;
        }
    }

    /// <summary>Ends the results of requests whose time is over. Without it only a write with a key does.</summary>
    public void ExpireRequests()
    {
        lock (_gate)
        {
            var now = _clock.Now();
            _requests.Expire(now);
            if (Options.Memory.Level >= MemoryLevel.Tight)
                _requests.DropSpare(now);
            CountMemory();
        }
    }

    /// <summary>Whether the tree matches the states. If not, memory or code is at fault.</summary>
    public bool VerifyTree()
    {
        for (var leaf = 0; leaf < MerkleTree.Leaves; leaf++)
        {
            if (!_store.IsLeafRight(leaf))
                return false;
        }

        lock (_gate)
            return _store.Tree.IsSumOfLeaves();
    }

    /// <summary>Whether anything changed that no checkpoint contains.</summary>
    public bool HasChanges
    {
        get
        {
            lock (_gate)
                return _applied > _log.CheckpointLsn;
        }
    }

    /// <summary>Bytes logged since it was opened.</summary>
    public long LoggedBytes => _log.Counters.Bytes;

    (long? Keys, long Bytes) ILoggedReplica.Size
    {
        get
        {
            var figures = GetFigures();
            return (figures.Keys, figures.Bytes);
        }
    }

    long ILoggedReplica.AllocatedBytes => GetFigures().AllocatedBytes;

    /// <summary>Whether enough was logged or deleted since the last checkpoint to write another.</summary>
    public bool ShouldCheckpoint()
    {
        bool isDue;
        long stateBytes;
        lock (_gate)
        {
            stateBytes = _store.Bytes;
            isDue =
                _store.Stack is { HasReplacedFiles: true }
                || _log.ShouldCheckpoint(stateBytes + _requests.Figures.Bytes)
                || _log.ShouldShrink(stateBytes, _applied.Next);
        }

        return (isDue || WouldFreeFullDisk()) && (HasRuns || _runFiles?.Room.WouldRefuseCheckpoint(stateBytes) != true);
    }

    /// <summary>
    /// Writes a checkpoint while work goes on, then truncates the log as far as both kept checkpoints allow. Blocks:
    /// run it on a thread that may wait.
    /// </summary>
    /// <param name="pace">How fast it is written; null for as fast as it goes.</param>
    /// <param name="cancellationToken">
    /// Looked at between blocks; an unfinished checkpoint leaves nothing behind.
    /// </param>
    /// <returns>The LSN that the checkpoint names, or null when another checkpoint is being written.</returns>
    public Lsn? Checkpoint(CheckpointPace? pace, CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _checkpointing, 1) != 0)
            return null;
        try
        {
            _pace = pace;
            var start = Lsn.Zero;
            lock (_flushing)
            {
                if (_runFiles is null)
                    Write();
                else
                    _runFiles.ChangeCheckpoints(Write);
            }

            _runFiles?.Room.NoteCheckpoint();
            _runFiles?.Sweep();
            return start;

            void Write() => start = WriteCheckpoint(pace, cancellationToken);
        }
        catch (DiskFullException) when (!HasRuns)
        {
            _runFiles?.Room.NoteRefusedCheckpoint(GetFigures().Bytes);
            throw;
        }
        finally
        {
            Volatile.Write(ref _checkpointing, 0);
        }
    }

    /// <summary>Refuses waiting operations, waits for the flush under way, and closes the log.</summary>
    public async Task CloseAsync()
    {
        await _commits.Close();
        Dispose();
    }

    internal bool IsClosed => _disposed;

    /// <summary>Closes the log and refuses waiting operations. No flush may be under way.</summary>
    public void Dispose()
    {
        if (_disposed)
            return;
        _disposed = true;
        _ = _commits.Close();
        lock (_gate)
            _account.Close();
        Options.Runs?.Remove(this);
        _runFiles?.Dispose();
        _log.Dispose();
    }

    /// <summary>Tells the guard the present size.</summary>
    private void CountMemory()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        _account.Set(_store.AllocatedBytes + _conflicts.Bytes + _requests.Figures.Bytes);
        Options.Runs?.Cache.Trim();
        if (HasRuns)
            _runFiles!.Room.ClaimWithFlush(_store.Bytes, _store.FlushBytes);
        else
            _runFiles?.Room.Claim(_store.Bytes, hasRuns: false);
    }

    private Lsn WriteCheckpoint(CheckpointPace? pace, CancellationToken cancellationToken)
    {
        Lsn start;
        byte[] meta;
        long stateBytes;
        var block = new PayloadWriter();
        var freesFullDisk = WouldFreeFullDisk();
        FlushFrozen();
        lock (_gate)
        {
            ThrowIfTorn();
            (start, meta, stateBytes) = (_applied, _standing.Encode(), _store.Bytes);
            if (HasRuns)
            {
                _store.Freeze(_runFiles!);
                EventualCheckpoint.WriteTotals(_store, block);
            }
        }

        FlushFrozen();
        RunCheckpoint.Write(_log, start, meta, _store.Stack, pace, writer =>
        {
            if (HasRuns)
                writer.WriteBlock(block.Written);
            else
                WriteKeys(writer, block, cancellationToken);
            block.Clear();
            lock (_gate)
            {
                ThrowIfTorn();
                EventualCheckpoint.WriteConflicts(_conflicts, block);
            }

            writer.WriteBlock(block.Written);
            WriteRequests(writer, block, cancellationToken);
        });
        bool wasEmptied;
        lock (_gate)
        {
            // Nobody may write here again, and the remains of many small partitions add up.
            wasEmptied = stateBytes == 0 && _checkpointedBytes > 0;
            _checkpointedBytes = stateBytes;
        }

        if (freesFullDisk || wasEmptied)
            _log.AskToShrink();
        _log.Trim(stateBytes, start.Next, pace, cancellationToken);
        return start;
    }

    private void WriteKeys(CheckpointWriter writer, PayloadWriter block, CancellationToken cancellationToken)
    {
        var cursor = default(EventualCheckpoint.Cursor);
        for (var more = true; more; writer.WriteBlock(block.Written))
        {
            cancellationToken.ThrowIfCancellationRequested();
            block.Clear();
            lock (_gate)
            {
                ThrowIfTorn();
                more = EventualCheckpoint.WriteKeys(_store, ref cursor, block, CheckpointSliceBytes);
            }
        }
    }

    /// <summary>Results that are added meanwhile are in the log.</summary>
    private void WriteRequests(CheckpointWriter writer, PayloadWriter block, CancellationToken cancellationToken)
    {
        IEnumerable<KeptResult> captured;
        lock (_gate)
        {
            ThrowIfTorn();
            captured = _requests.Capture(_clock.Last);
        }

        using var kept = captured.GetEnumerator();
        for (var more = kept.MoveNext(); more; )
        {
            cancellationToken.ThrowIfCancellationRequested();
            block.Clear();
            more = EventualCheckpoint.WriteRequests(kept, block, CheckpointSliceBytes);
            writer.WriteBlock(block.Written);
        }
    }

    private void ThrowIfTorn()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
#pragma warning disable MA0012 // callers must treat it like the failed allocation that tore the store
        if (_isTorn)
            throw OutOfMemory.NewException();
#pragma warning restore MA0012
    }

    private ReplicaBatch BeginBatch()
    {
        Options.Runs?.AwaitRoom();
        lock (_gate)
            return new(_store, _standing, _applied, _clock.Now);
    }

    private void Show(ReplicaBatch batch)
    {
        long dropped;
        lock (_gate)
        {
            dropped = -_conflicts.Dropped;
            _log.NoteStateBytes(_store.Bytes);
            try
            {
                batch.Apply(_conflicts, _requests);
            }
            catch (OutOfMemoryException)
            {
                // Before the gate opens, so that no reader and no checkpoint takes a part of the batch.
                _isTorn = true;
                _log.BreakOutOfMemory();
                throw;
            }

            CountMemory();
            _standing = batch.Standing;
            if (!batch.Records.IsEmpty)
                _applied = batch.Records.Last;
            dropped += _conflicts.Dropped;
        }

        if (dropped > 0)
            DropInstruments.Conflicts.Add(dropped);
    }

    private void Recover()
    {
        _standing = Options.Beginning;
        var found = false;
        using (var checkpoint = _log.OpenNewestCheckpoint())
        {
            if (checkpoint is not null)
            {
                foreach (var block in checkpoint.ReadBlocks())
                    Load(block);
                (_standing, _applied, found) = (ReplicaStanding.Decode(checkpoint.Meta), checkpoint.Lsn, true);
                _checkpointedBytes = _store.Bytes;
            }
        }

        var standingAt = Lsn.Zero;
        foreach (var record in _log.ReplayFrom(_applied.Next))
        {
            _log.NoteStateBytes(_store.Bytes);
            Replay(record);
            if (record.Type == EventualRecordType.Standing)
                standingAt = record.Lsn;
            _applied = record.Lsn;
            MakeRoom();
            found = true;
        }

        _log.MarkVital(standingAt); // the slot may have been torn, or an earlier release wrote the record
        _clock.Restore(_log.LastTimestamp);
        if (Options.HasForgotten && !EventualFaults.TrustShortLog)
            WriteStanding(_standing with { NeedsRepair = true, RequestsSince = _clock.Now() });
        else if (!found && _standing == ReplicaStanding.Later)
            WriteStanding(_standing with { RequestsSince = _clock.Now() });
        else if (!found)
            WriteStanding(_standing); // so that the next opening does not take the replica for a new one
        MakeRoom();
    }

    private void Load(ReadOnlyMemory<byte> block)
    {
        lock (_gate)
        {
            if (RunManifest.IsBlock(block.Span) && _runFiles is not null)
                _store.Stack = new(_runFiles, RunManifest.Decode(block));
            else
                EventualCheckpoint.Load(block, _store, _conflicts, _requests);
        }

        MakeRoom();
    }

    /// <summary>Refuses to load more if flushes fail. Where there are none, the host has asked for room.</summary>
    private void MakeRoom()
    {
        lock (_gate)
            CountMemory();
        var memory = Options.Memory;
        Options.Runs?.AwaitRoom();
        if (memory.Level == MemoryLevel.Exhausted && Options.Runs is { HasLastFlushSucceeded: false })
            throw new IOException(memory.DescribeNoRoom(_account.Bytes));
    }

    private void Replay(byte[] key, byte[]? state, Lsn lsn)
    {
        // A damaged block must not cost all other keys. The tree is inexact then, and the replica is replaced anyway.
        _store.TryFind(key, out var before);
        lock (_gate)
            _store.Set(key, before?.Summary, state, lsn);
    }

    private void Replay(in WalRecord record)
    {
        var reader = new PayloadReader(record.Payload, "record of an eventual replica");
        if (record.Flags != 0)
            throw reader.Bad($"record {record.Lsn} has unknown flags {record.Flags}");
        switch (record.Type)
        {
            case EventualRecordType.Standing:
                _standing = ReplicaStanding.Decode(record.Payload);
                break;
            case EventualRecordType.State:
                var key = reader.Sized();
                Replay(key.ToArray(), reader.Rest.ToArray(), record.Lsn);
                break;
            case EventualRecordType.Conflict:
                lock (_gate)
                    _conflicts.Add(record.Lsn, record.Payload.ToArray());
                break;
            case EventualRecordType.Request:
                lock (_gate)
                    _requests.Add(RequestResultCodec.Decode(record.Payload), record.Timestamp);
                break;
            case EventualRecordType.Dismiss:
                lock (_gate)
                    _conflicts.Dismiss(record.Lsn, reader.Sized(), reader.Dot());
                reader.End();
                break;
            case EventualRecordType.Forget:
                for (var left = reader.Count(leastBytesEach: 1); left > 0; left--)
                    Replay(reader.Sized().ToArray(), state: null, record.Lsn);
                reader.End();
                break;
            default:
                throw new InvalidDataException(
                    $"partition {Partition}: record {record.Lsn} has unknown type {record.Type}"
                );
        }
    }

    private void WriteStanding(ReplicaStanding standing)
    {
        using var batch = new ReplicaBatch(_store, default, _applied, _clock.Now);
        _standing = standing;
        batch.Change(_standing);
        _log.Append(batch.Records);
        _applied = batch.Records.Last;
    }

    private static Failure Refused(Exception exception) =>
        exception is IOException or WalCorruptionException or ObjectDisposedException or OutOfMemoryException
            ? Failure.NotApplied(ErrorCode.Unavailable, $"the replica cannot write: {exception.Message}")
            : Failure.Unknown(ErrorCode.OutcomeUnknown, $"the replica failed while it wrote: {exception.Message}");
}
