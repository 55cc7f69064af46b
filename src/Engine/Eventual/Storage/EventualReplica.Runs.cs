using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <content>Moves the replica's states to runs, and reads them where that may need the disk.</content>
internal sealed partial class EventualReplica : IRunOwner
{
    private readonly RunDirectory? _runFiles;

    // Held while a table is frozen or flushed, and during a checkpoint. Taken before the gate.
    private readonly Lock _flushing = new();
    private volatile CheckpointPace? _pace;
    private volatile bool _isSealed;

    RunDirectory? IRunOwner.RunFiles => _runFiles;

    LayerStack? IRunOwner.Stack => _store.Stack;

    long IRunOwner.TableBytes
    {
        get
        {
            lock (_gate)
                return _isTorn ? 0 : _store.AllocatedBytes;
        }
    }

    internal bool HasRuns => _store.Stack is not null;

    internal bool HasDamagedRun => _store.Stack is { IsDamaged: true };

    void IRunOwner.Freeze()
    {
        _pace?.Hurry();
        lock (_flushing)
        {
            lock (_gate)
                _store.Freeze(_runFiles!);
        }
    }

    void IRunOwner.FlushFrozen()
    {
        _pace?.Hurry();
        FlushFrozen();
    }

    RunMerge? IRunOwner.BeginMerge(bool looksForGarbage)
    {
        using var view = _store.OpenRuns();
        if (view is null)
            return null;
        var room = _runFiles!.Room.Measure();
        var garbage = looksForGarbage && !HasDamagedRun ? _runFiles.Garbage.FindNext(view, room) : null;
        lock (_gate)
            return _store.Stack!.BeginMerge(garbage, room, oldestInTable: Timestamp.Max);
    }

    /// <summary>
    /// Runs a read of states: at once while all are in memory, and otherwise on a thread that may wait.
    /// </summary>
    internal ValueTask<T> FetchAsync<T>(Func<T> read) =>
        HasRuns ? new(Options.Runs!.Fetches.RunAsync(read)) : new(read());

    /// <summary>Reads a page in the lane, because many more usually follow.</summary>
    internal ValueTask<StatesPage> ExportAsync(StatesExport request) =>
        Options.Runs?.Lane is { } lane ? new(lane.RunAsync(() => Export(request))) : FetchAsync(() => Export(request));

    internal ValueTask<StateAnswer> ReadAsync(StateRequest request) => FetchAsync(() => Read(request));

    internal ValueTask<bool> LacksWhatGoesAsync(EventualWrite write) =>
        write.Context.IsEmpty ? new(false) : FetchAsync(() => LacksWhatGoes(write));

    /// <summary>Stops or resumes taking states. It ends after all that were taken before.</summary>
    internal Task<bool> SealAsync(bool isSealed)
    {
        _isSealed = isSealed;
        return ChangeAsync(standing => standing);
    }

    /// <inheritdoc cref="EventualStore.ReadAround"/>
    internal IEnumerable<(int Leaf, KeyState? State)> ReadAround() =>
        _store
            .ReadAround()
            .Select(found =>
                (found.Leaf, found.State is var (key, stored) ? new KeyState(key, stored.Encoded) : default(KeyState?))
            );

    /// <summary>
    /// Goes on without the states in damaged blocks. It takes no writes meanwhile, and then needs a repair, because
    /// another replica may still read them. The next checkpoint makes that durable.
    /// </summary>
    /// <param name="progress">Called for each key. It may throw.</param>
    /// <param name="keepDamaged">Keeps the old runs for the operator.</param>
    /// <returns>False if it must be tried again.</returns>
    /// <exception cref="DiskFullException">The other states do not fit on the disk a second time.</exception>
    internal async Task<bool> TryGiveUpDamageAsync(Action progress, Action keepDamaged)
    {
        _runFiles!.EnsureRoom(_store.Stack!.Layers.Runs.Sum(run => run.Bytes));
        try
        {
            // It is marked twice, because a comparison of the old tree may end the first mark.
            return await SealAsync(isSealed: true)
                && await MarkForRepairAsync()
                && await Options.Runs!.Fetches.RunAsync(Rewrite)
                && await MarkForRepairAsync();
        }
        finally
        {
            await SealAsync(isSealed: false);
        }

        bool Rewrite()
        {
            ((IRunOwner)this).Freeze();
            FlushFrozen();
            return _store.TryRewrite(progress, keepDamaged);
        }
    }

    /// <summary>
    /// Whether more dead keys of runs may go. Each leaves a tombstone in the table, and its space returns only after a
    /// flush and a rewrite of its file. Both must still fit. Call it without the gate.
    /// </summary>
    private bool HasRoomForTombstones()
    {
        long needed;
        lock (_gate)
            needed = _store.FlushBytes + (Math.Min(_store.Bytes, Options.Runs?.Sizes.FileBytes ?? 0) / 2);
        return !HasRuns || _runFiles!.HasRoom(needed);
    }

    /// <summary>Whether the disk is full, and a checkpoint with its copy frees some of it. Takes the gate.</summary>
    private bool WouldFreeFullDisk()
    {
        lock (_gate)
        {
            // States may have shrunk without a record.
            if (
                _checkpointedBytes - _store.Bytes <= Options.Wal.FirstSegmentBytes
                && !_log.HasMuchToGiveBack(HasRuns ? 0 : _store.Bytes, _applied.Next)
            )
                return false;
        }

        return _runFiles is { } files && files.Room.Measure().IsFull;
    }

    private static bool IsUnreadable(Exception exception) =>
        exception is WalCorruptionException or IOException or ObjectDisposedException;

    private void FlushFrozen()
    {
        lock (_flushing)
            _store.FlushFrozen();
        lock (_gate)
            CountMemory();
    }
}
