using System.Diagnostics;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.State;

/// <summary>
/// The durable state of one replica of a range: its log, the version chains with the applied records, and the promise
/// that fences leaders. A node has one object for each replica, which its leader and follower roles share.
/// <para>
/// Invariant: the chains contain the records 1..<see cref="AppliedLsn"/>, applied in order, and only committed records
/// are applied. After a crash <see cref="Open"/> loads the newest checkpoint. The rest of the log is applied once a
/// leader says how far it is committed. A (fuzzy) checkpoint may already contain some of these records; applying them
/// again has no effect.
/// </para>
/// <para>
/// Promising and appending need only the log. So the chains may stay on disk for a while (<see cref="IsLoaded"/>).
/// Until they are loaded, nothing is applied, read, collected or written to a checkpoint. The same holds for good
/// after <see cref="DropState"/>.
/// </para>
/// <see cref="Gate"/> guards all mutable state. It is held only briefly, and never across an await.
/// </summary>
internal sealed partial class RangeReplica : ILoggedReplica, IDisposable
{
    // Shared by all replicas that have dropped their state, so that dropping needs no memory.
    private static readonly RangeState Dropped = new(RangeCapacity.Default) { IsTorn = true };

    private readonly HardStateFile _hardState;

    // Held while the state is loaded or replaced. Taken after an acceptor's lock and before the gate.
    private readonly Lock _loading = new();
    private volatile CheckpointReader? _unloaded; // the checkpoint from which the chains will be loaded
    private volatile RangeState _state;
    private int _checkpointing;
    private volatile CheckpointPace? _pace; // of the checkpoint that is being written
    private Lsn _lastChange;
    private bool _disposed;
    private volatile string? _failure;
    private volatile bool _hasDiskFailed;

    private RangeReplica(
        RangeReplicaOptions options,
        HybridLogicalClock clock,
        WriteAheadLog log,
        HardStateFile hardState,
        IWalFileSystem files
    )
    {
        Options = options;
        _state = new(options.Capacity);
        Clock = clock;
        Log = log;
        _hardState = hardState;
        _account = new MemoryAccount(options.Memory, MemoryPart.Ranges);
        Promise = hardState.Read()
            ?? (options.IsUnfilled && !SplittingFaults.UnfilledVotes ? ReplicaFiles.Unfilled : ReplicaFiles.NoPromise);
        Configurations = new ConfigurationLog(options.InitialConfiguration);
        RunFiles = options.Runs is { } runs ? new(runs, files, log, Gate) : null;
    }

    /// <summary>The range.</summary>
    public RangeId Range => Options.Range;

    /// <summary>The options with which the replica was opened.</summary>
    public RangeReplicaOptions Options { get; }

    /// <summary>The last record in the version chains.</summary>
    public Lsn AppliedLsn { get; private set; }

    /// <summary>The largest timestamp of all applied records. Timestamps grow along the log.</summary>
    public Timestamp AppliedTimestamp { get; private set; }

    /// <summary>The promise that fences leaders, as it is on disk.</summary>
    public HardState Promise { get; private set; }

    /// <summary>The first record that the leader on this replica still needs for a follower.</summary>
    internal Lsn RetainFrom { get; set; } = new(ulong.MaxValue);

    /// <summary>What opening found and repaired.</summary>
    public WalRecovery Recovery => Log.Recovery;

    internal Lock Gate { get; } = new();

    /// <summary>Whether the version chains are in memory.</summary>
    public bool IsLoaded => _unloaded is null && _state != Dropped;

    /// <inheritdoc/>
    public bool IsOutOfMemory => _state == Dropped || Log.IsOutOfMemory;

    /// <exception cref="InvalidOperationException">
    /// The state is not loaded. Check <see cref="IsLoaded"/> first: keys that are not in memory must not count as
    /// absent.
    /// </exception>
    internal VersionStore Store => IsLoaded ? _state.Store : throw NotLoaded;

    internal TransactionState Transactions => _state != Dropped ? _state.Transactions : throw NotLoaded;

    private Exception NotLoaded =>
        _state == Dropped
            ? OutOfMemory.NewException()
            : new InvalidOperationException($"range {Range}: its state is not loaded");

    internal ConfigurationLog Configurations { get; private set; }

    internal WriteAheadLog Log { get; }

    internal HybridLogicalClock Clock { get; }

    /// <summary>
    /// Opens the replica's files and loads its state. Raises the clock above every timestamp in the log.
    /// </summary>
    /// <exception cref="WalCorruptionException">A file is damaged. The replica must not be used.</exception>
    /// <exception cref="WalIOException">A file cannot be read or written.</exception>
    public static RangeReplica Open(RangeReplicaOptions options, IWalFileSystem files, HybridLogicalClock clock)
    {
        var replica = OpenUnloaded(options, files, clock);
        try
        {
            replica.Load();
            return replica;
        }
        catch
        {
            replica.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Opens the replica's files, and verifies the newest checkpoint, but leaves the version chains on disk until
    /// <see cref="Load"/>.
    /// </summary>
    /// <exception cref="WalCorruptionException">A file is damaged. The replica must not be used.</exception>
    /// <exception cref="WalIOException">A file cannot be read or written.</exception>
    public static RangeReplica OpenUnloaded(RangeReplicaOptions options, IWalFileSystem files, HybridLogicalClock clock)
    {
        var log = WriteAheadLog.OpenInTurns(
            options.Wal,
            files,
            options.Directory,
            options.Range,
            options.Incarnation,
            options.Turns
        );
        try
        {
            var replica = new RangeReplica(
                options,
                clock,
                log,
                HardStateFile.Open(files, options.Directory, options.Range, options.Incarnation),
                files
            );
            ReplicaFiles.RequireKnownState(replica.Promise);
            if (options.IsNew)
                replica._hardState.Write(replica.Promise);
            if (ReplicaFiles.LostPromiseReason(options, log, replica._hardState.Read()) is { } lost)
                throw new WalCorruptionException(options.Directory, 0, lost);
            replica.Recover();
            if (replica.Promise.ReplicaState == (byte)ReplicaState.Member)
                log.DropAside(); // a crash interrupted Rejoin
            options.Runs?.Add(replica);
            return replica;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Loads the version chains if they are still on disk. Blocks, but the log can be used meanwhile.
    /// </summary>
    /// <exception cref="WalCorruptionException">
    /// The checkpoint has been damaged since it was opened. The replica is broken.
    /// </exception>
    /// <exception cref="InvalidDataException">The checkpoint has an unknown content. The replica is broken.</exception>
    /// <exception cref="WalIOException">A file has failed. If that was a read, the replica is broken.</exception>
    /// <exception cref="OutOfMemoryException">
    /// The state does not fit, or was dropped. The replica is broken.
    /// </exception>
    public void Load()
    {
        lock (_loading)
        {
            if (_state == Dropped)
                throw NotLoaded;
            if (_unloaded is not { } checkpoint)
                return;
            ObjectDisposedException.ThrowIf(_disposed, this);
            RangeState state;
            try
            {
                state = LoadsIntoRuns
                    ? RangeState.ReadIntoRuns(checkpoint, Options.Capacity, RunFiles!)
                    : ReadState(checkpoint);
            }
            catch (Exception exception) when (exception is WalCorruptionException or InvalidDataException)
            {
                _failure = exception.Message;
                throw;
            }
            catch (WalIOException exception) when (exception.Operation == "pread")
            {
                Log.Break("reading the checkpoint failed", exception); // after a new mount, only a new handle works
                throw;
            }
            catch (OutOfMemoryException)
            {
                DropState();
                throw;
            }

            lock (Gate)
                TakeState(state);

            checkpoint.Dispose();
        }
    }

    /// <summary>
    /// Memory ran out, so a change may have ended half way. Gives the state up, which frees its memory, and breaks the
    /// log. The host then opens the replica again. Whoever changes the state must call this before leaving the gate.
    /// Allocates nothing.
    /// </summary>
    public void DropState()
    {
        Log.BreakOutOfMemory();
        lock (Gate)
        {
            _state.IsTorn = true;
            _state = Dropped;
            _account.Close();
        }
    }

    /// <summary>Applies a committed record. Records must come in LSN order.</summary>
    /// <exception cref="InvalidDataException">The record is invalid or leaves a gap.</exception>
    internal void Apply(in WalRecord record)
    {
        Debug.Assert(Gate.IsHeldByCurrentThread);
        if (record.Lsn <= AppliedLsn)
            return;
        if (record.Lsn != AppliedLsn.Next)
            throw new InvalidDataException($"range {Range}: record {record.Lsn} cannot follow {AppliedLsn}");
        if (!IsLoaded)
            throw NotLoaded;
        try
        {
            if (record.Type == RangeRecordType.RunFile)
                TryBeginRuns();
            if (_state.Apply(record))
                _lastChange = record.Lsn;
        }
        catch (OutOfMemoryException)
        {
            DropState();
            throw;
        }

        AppliedLsn = record.Lsn;
        AppliedTimestamp = Timestamp.Later(AppliedTimestamp, record.Timestamp);
        if (record.Type == RangeRecordType.Split)
            SplitApplied?.Invoke();
    }

    /// <summary>Returns the configuration in a record; null if it has none.</summary>
    internal static RangeConfiguration? ConfigurationOf(byte type, ReadOnlySpan<byte> payload) =>
        type switch
        {
            RangeRecordType.Configuration => ConfigurationCodec.Decode(payload),
            RangeRecordType.LeaderStart when payload.Length > RangeRecordType.LeaderStartHeaderBytes =>
                ConfigurationCodec.Decode(payload[RangeRecordType.LeaderStartHeaderBytes..]),
            _ => null,
        };

    /// <summary>
    /// Loads the state again after a checkpoint has replaced the log. The caller prevents every other use of the log.
    /// </summary>
    private void Reload()
    {
        lock (_loading)
        {
            using var checkpoint = Log.OpenNewestCheckpoint();
            using var superseded = _unloaded;
            lock (Gate)
            {
                // Reads go on with the old state, unless the node cannot hold both.
                if (IsLoaded && !Options.Memory.AskForRoom(Log.CheckpointBytes))
                {
                    _state.Store.Dispose();
                    (_unloaded, _state) = (checkpoint, new RangeState(Options.Capacity));
                }
            }

            var state = ReadState(checkpoint);
            lock (Gate)
            {
                TakeState(state);
                Configurations = ConfigurationsOf(checkpoint);
                AppliedLsn = checkpoint?.Lsn ?? Lsn.Zero;
                // Unknown: the checkpoint's timestamp may be above that of the next records.
                AppliedTimestamp = Timestamp.Zero;
                _lastChange = AppliedLsn;
            }
        }
    }

    /// <summary>A state that was dropped while this one was read stays dropped.</summary>
    private void TakeState(RangeState state)
    {
        Debug.Assert(Gate.IsHeldByCurrentThread);
        if (_state == Dropped)
            throw NotLoaded;
        _state.Store.Dispose();
        _state = state;
        _unloaded = null;
        _account.Release();
        RunFiles?.Room.NoteFlush(lackingBytes: 0); // the tables that did not fit are gone
        CountMemory();
    }

    /// <summary>Makes a promise durable. From now on lower epochs are refused.</summary>
    /// <exception cref="WalBrokenException">This write or an earlier one failed. The replica is broken.</exception>
    public void WritePromise(HardState promise)
    {
        try
        {
            _hardState.Write(promise);
        }
        catch (WalBrokenException exception)
        {
            _hasDiskFailed = WalIOException.IsCause(exception);
            _failure = exception.Reason;
            throw;
        }

        Promise = promise;
    }

    /// <summary>
    /// Durably returns the vote of a recovering replica, because it has every record again that it may have
    /// acknowledged. Then deletes the files that were put aside.
    /// </summary>
    /// <exception cref="WalBrokenException">This write or an earlier one failed. The replica is broken.</exception>
    /// <exception cref="WalIOException">
    /// The replica votes again, but old files could not be deleted. The next opening tries again.
    /// </exception>
    internal void Rejoin()
    {
        WritePromise(Promise with { ReplicaState = (byte)ReplicaState.Member });
        Log.DropAside();
    }

    /// <summary>
    /// Writes a checkpoint while other work continues, and then deletes log segments that neither of the two
    /// checkpoints needs. The checkpoint is fuzzy: it contains at least everything up to its LSN. Blocks, so run it on
    /// a thread that may wait.
    /// </summary>
    /// <param name="pace">Limits the rate of writing; null for full speed.</param>
    /// <param name="cancellationToken">Checked between blocks. An unfinished checkpoint leaves no trace.</param>
    /// <returns>
    /// The checkpoint's LSN; null if another checkpoint is being written, the state is not loaded, or a split is
    /// unfinished.
    /// </returns>
    public Lsn? Checkpoint(CheckpointPace? pace, CancellationToken cancellationToken)
    {
        if (!IsLoaded || Interlocked.Exchange(ref _checkpointing, 1) != 0)
            return null;
        try
        {
            _pace = pace;
            Lsn? written = null;
            lock (_flushing)
                ChangeCheckpoints(() => written = WriteCheckpoint(pace, cancellationToken));
            RunFiles?.Room.NoteCheckpoint();
            RunFiles?.Sweep();
            return written;
        }
        catch (DiskFullException)
        {
            RunFiles?.Sweep();
            if (!HasRuns)
                RunFiles?.Room.NoteRefusedCheckpoint(GetFigures().PayloadBytes);
            throw;
        }
        finally
        {
            _pace = null;
            Volatile.Write(ref _checkpointing, 0);
        }
    }

    private Lsn? WriteCheckpoint(CheckpointPace? pace, CancellationToken cancellationToken)
    {
        RangeState state;
        RangeStateCheckpoint checkpoint;
        Lsn start;
        byte[] meta;
        long stateBytes;
        Timestamp erased;
        Timestamp applied;
        var beginsRuns = HasOutgrownCheckpoints();
        lock (Gate)
        {
            if (!IsLoaded || WaitsForRepair || (_state.Splits.Count > 0 && !SplittingFaults.EarlyCheckpoint))
                return null;
            state = _state;
            (start, stateBytes) = (AppliedLsn, state.Store.PayloadBytes);
            applied = AppliedTimestamp; // a recovery tells the parts of later commits by it
            if (HasRuns)
                Log.NoteStateBytes(stateBytes);
            var endsErasure = EndsErasure;
            if (endsErasure)
                Log.AskToShrink();
            erased = endsErasure ? state.Erasure.WantedUpTo : state.Erasure.DoneUpTo;
            meta = ConfigurationCodec.Encode(Configurations.At(start));
            if (HasRuns || beginsRuns)
                state.Store.Freeze(RunFiles!, mayCollect: true);
            checkpoint = state.BeginCheckpoint();
        }

        try
        {
            if (HasRuns)
                FlushForCheckpoint(state, start);
            if (WouldFreeFullDisk(start))
                Log.AskToShrink();
            RunCheckpoint.Write(
                Log,
                start,
                meta,
                state.Store.Stack,
                pace,
                writer =>
                    state.WriteBlocks(
                        checkpoint,
                        writer.WriteBlock,
                        Options.CheckpointBlockBytes,
                        Gate,
                        cancellationToken
                    ),
                applied
            );
        }
        finally
        {
            lock (Gate)
                state.EndCheckpoint(checkpoint);
        }

        lock (Gate)
            Configurations.Forget(start);
        Log.Trim(stateBytes, KeptAfter(start), pace, cancellationToken);
        lock (Gate)
            state.Erasure.DoneUpTo = erased;
        return start;
    }

    /// <summary>The first record that the log needs after a checkpoint.</summary>
    private Lsn KeptAfter(Lsn checkpoint) => RetainFrom < checkpoint.Next ? RetainFrom : checkpoint.Next;

    /// <summary>Writes a checkpoint at full speed.</summary>
    public Lsn? Checkpoint(CancellationToken cancellationToken) => Checkpoint(pace: null, cancellationToken);

    /// <summary>
    /// Replaces the log and the state with a complete snapshot. The caller prevents every other use of the log.
    /// </summary>
    /// <returns>
    /// False while a checkpoint is being written. It is then finished at full speed, and the caller must try again.
    /// </returns>
    internal bool TryInstall(SnapshotInstall install)
    {
        if (Interlocked.Exchange(ref _checkpointing, 1) != 0)
        {
            _pace?.Hurry();
            return false;
        }

        try
        {
            ChangeCheckpoints(install.Commit);
            try
            {
                Reload();
            }
            catch (OutOfMemoryException)
            {
                DropState();
                throw;
            }
            catch (Exception exception)
            {
                _hasDiskFailed = WalIOException.IsCause(exception);
                _failure = $"the log was replaced by a snapshot whose state is unreadable: {exception.Message}";
                throw;
            }

            return true;
        }
        finally
        {
            Volatile.Write(ref _checkpointing, 0);
        }
    }

    /// <summary>
    /// Whether there are changes that no checkpoint contains. The first record of an epoch changes nothing.
    /// </summary>
    public bool HasChanges
    {
        get
        {
            lock (Gate)
                return _lastChange > Log.CheckpointLsn;
        }
    }

    /// <summary>Why the replica can no longer be used; null if its log and hard state are sound.</summary>
    public string? BrokenReason => Log.Status == WalStatus.Broken ? Log.StatusReason : _failure;

    bool ILoggedReplica.HasDiskFailed => Log.Status == WalStatus.Broken ? Log.HasDiskFailed : _hasDiskFailed;

    /// <summary>Records that data which was valid before has become unreadable.</summary>
    internal void MarkDamaged(string reason) => _failure ??= reason;

    /// <summary>Removes garbage, and examines at most <paramref name="maxKeys"/> keys.</summary>
    /// <returns>Whether the pass is complete.</returns>
    public bool CollectGarbageSlice(int maxKeys)
    {
        GcProgress progress;
        lock (Gate)
        {
            if (!IsLoaded || HasRuns || (_state.Splits.Count > 0 && !SplittingFaults.CollectMeanwhile))
                return true;
            Log.NoteStateBytes(Store.PayloadBytes);
            try
            {
                progress = Store.Table.CollectSlice(maxKeys);
                CountMemory();
            }
            catch (OutOfMemoryException)
            {
                DropState();
                throw;
            }
        }

        RangeInstruments.CollectedVersions.Add(progress.FreedVersions);
        RangeInstruments.CollectedBytes.Add(progress.FreedBytes);
        return progress.PassComplete;
    }

    /// <summary>Whether garbage must still leave the files; see <see cref="Erasure"/>.</summary>
    internal bool HasGarbageToErase
    {
        get
        {
            lock (Gate)
                return _state.Erasure.IsPending;
        }
    }

    /// <summary>Whether only the older checkpoints and the log still have what is being erased.</summary>
    private bool EndsErasure
    {
        get
        {
            Debug.Assert(Gate.IsHeldByCurrentThread);
            return _state.Erasure.IsPending
                && (
                    HasRuns
                        ? RunFiles!.Garbage.ErasedUpTo >= _state.Erasure.WantedUpTo
                        : !_state.Store.Table.CollectionPending
                );
        }
    }

    /// <summary>Whether there is garbage for another pass.</summary>
    public bool HasGarbage
    {
        get
        {
            lock (Gate)
                return IsLoaded && _state.Splits.Count == 0 && !HasRuns && Store.Table.CollectionPending;
        }
    }

    /// <summary>
    /// Returns a GC threshold after which the replica gives disk space back; null if none would free enough. Walks over
    /// all versions with the gate, so it is for a replica that is idle.
    /// </summary>
    public Timestamp? FindShrinkingThreshold() =>
        !IsLoaded || HasDamagedRun
            ? null
            : Read(
                table => table.FindThresholdThatFrees(bytes => Options.Wal.IsWorthShrinking(table.PayloadBytes, bytes)),
                view => VersionSamples.FindGarbageThreshold(view, Timestamp.Max)
            );

    /// <summary>Bytes written to the log since it was opened.</summary>
    public long LoggedBytes => Log.Counters.Bytes;

    (long? Keys, long Bytes) ILoggedReplica.Size =>
        (IsLoaded ? GetFigures().Keys : null, Log.BytesToCopy + _state.Store.RunBytes);

    long ILoggedReplica.AllocatedBytes
    {
        get
        {
            lock (Gate)
                return _account.Bytes;
        }
    }

    /// <summary>Whether enough was logged or collected since the last checkpoint to write another.</summary>
    public bool ShouldCheckpoint()
    {
        bool isDue;
        long stateBytes;
        lock (Gate)
        {
            if (!IsLoaded || _state.Splits.Count > 0 || WaitsForRepair)
                return false;
            stateBytes = Store.PayloadBytes;
            isDue =
                Store.Stack is { HasReplacedFiles: true } or { IsFlushDue: true }
                || EndsErasure
                || (WantedCheckpoint > Log.CheckpointLsn && AppliedLsn >= WantedCheckpoint)
                || Log.ShouldCheckpoint(stateBytes + Transactions.ResultBytes)
                || Log.ShouldShrink(stateBytes, KeptAfter(AppliedLsn));
        }

        return (isDue || HasOutgrownCheckpoints() || WouldFreeFullDisk(AppliedLsn))
            && (HasRuns || RunFiles?.Room.WouldRefuseCheckpoint(stateBytes) != true);
    }

    /// <summary>Whether the disk is full, and a checkpoint with its copy frees much of it. Takes the gate.</summary>
    private bool WouldFreeFullDisk(Lsn checkpoint)
    {
        lock (Gate)
        {
            if (!Log.HasMuchToGiveBack(HasRuns ? 0 : _state.Store.PayloadBytes, KeptAfter(checkpoint)))
                return false;
        }

        try
        {
            return RunFiles is { } files && files.Room.Measure().IsFull;
        }
        catch (IOException)
        {
            return false; // the replica was deleted meanwhile
        }
    }

    /// <summary>
    /// Returns the commit timestamp of a transaction, zero if it was aborted, or null if the replica knows nothing
    /// about it. Transactions that this range decided are remembered until <see cref="TransactionLimits.RetryWindow"/>
    /// after their deadline, others until their deadline. If the replica is not the leader, null means nothing.
    /// </summary>
    public Timestamp? FindOutcome(TransactionId transaction)
    {
        lock (Gate)
            return Transactions.FindOutcome(transaction);
    }

    /// <summary>
    /// A copy for reading, with the state that the whole log would give. Its last records may never commit, so this
    /// replica must not apply them. The copy shares the files: dispose only its store. Blocks.
    /// </summary>
    internal RangeReplica ReadWholeLog()
    {
        using var all = RunFiles?.Hold(runs: null);
        using var checkpoint = Log.OpenNewestCheckpoint();
        var copy = (RangeReplica)MemberwiseClone();
        (copy._state, copy._unloaded) = (
            checkpoint is { HasRuns: false } && ShouldBypassMemory(checkpoint.BlockBytes)
                ? RangeState.ReadIntoRuns(checkpoint, Options.Capacity, RunFiles!)
                : ReadState(checkpoint),
            null
        );
        foreach (var record in Log.ReplayFrom((checkpoint?.Lsn ?? Lsn.Zero).Next))
        {
            copy._state.Apply(record);
            var store = copy.Store;
            if (!ShouldBypassMemory(store.FlushableBytes))
                continue;
            store.Freeze(RunFiles!, mayCollect: false);
            store.FlushFrozen(freedBytes: 0);
        }

        return copy;
    }

    /// <summary>Returns the figures of the replica.</summary>
    public RangeReplicaFigures GetFigures()
    {
        lock (Gate)
            return new(
                Log.LastLsn,
                _state.Store.Keys,
                _state.Store.Versions,
                _state.Store.PayloadBytes,
                _state.Store.AllocatedBytes + _state.Transactions.ResultBytes,
                _state.Store.GcThreshold,
                Log.Status,
                Log.Status == WalStatus.Healthy ? null : Log.StatusReason
            )
            {
                Idempotency = _state.Transactions.Idempotency.Figures.Plus(_state.Transactions.EarlierResults.Figures),
            };
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_loading)
        {
            if (_disposed)
                return;
            _disposed = true;
            _unloaded?.Dispose();
        }

        lock (Gate)
            _account.Close();
        Options.Runs?.Remove(this);
        RunFiles?.Dispose();
        Log.Dispose();
    }

    private void Recover()
    {
        var checkpoint = Log.OpenNewestCheckpoint();
        try
        {
            (Configurations, AppliedLsn) = (ConfigurationsOf(checkpoint), checkpoint?.Lsn ?? Lsn.Zero);
            foreach (var record in Log.ReplayFrom(AppliedLsn.Next))
            {
                if (ConfigurationOf(record.Type, record.Payload.Span) is { } configuration)
                    Configurations.Append(record.Lsn, configuration);
            }
        }
        catch
        {
            checkpoint?.Dispose();
            throw;
        }

        Clock.Restore(Log.LastTimestamp);

        // The log takes records before the state is loaded.
        var hasRuns = checkpoint is { HasRuns: true };
        RunFiles?.Room.Claim(hasRuns ? long.MaxValue : Log.CheckpointBytes, hasRuns);
        _unloaded = checkpoint;
    }

    private RangeState ReadState(CheckpointReader? checkpoint) =>
        RangeState.Read(checkpoint, Options.Capacity, RunFiles);

    private ConfigurationLog ConfigurationsOf(CheckpointReader? checkpoint) =>
        new(
            checkpoint is null || checkpoint.Meta.IsEmpty
                ? Options.InitialConfiguration
                : ConfigurationCodec.Decode(checkpoint.Meta.Span)
        );
}
