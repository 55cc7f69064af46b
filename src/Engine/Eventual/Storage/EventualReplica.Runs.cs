using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <content>Moves the replica's states to runs, and reads them where that may need the disk.</content>
public sealed partial class EventualReplica : IRunOwner
{
    private readonly RunDirectory? _runFiles;

    // Held while a table is frozen or flushed, and during a checkpoint. Taken before the gate.
    private readonly Lock _flushing = new();
    private volatile CheckpointPace? _pace;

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
        var takesAll = looksForGarbage && view is not null && _store.Stack!.HasMuchGarbage(view, view.Threshold);
        lock (_gate)
            return _store.Stack?.BeginMerge(takesAll, oldestInTable: Timestamp.Max);
    }

    /// <summary>
    /// Runs a read of states: at once while all are in memory, and otherwise on a thread that may wait.
    /// </summary>
    internal ValueTask<T> FetchAsync<T>(Func<T> read) =>
        HasRuns ? new(Options.Runs!.Fetches.RunAsync(read)) : new(read());

    internal ValueTask<StateAnswer> ReadAsync(StateRequest request) => FetchAsync(() => Read(request));

    internal ValueTask<bool> LacksWhatGoesAsync(EventualWrite write) =>
        write.Context.IsEmpty ? new(false) : FetchAsync(() => LacksWhatGoes(write));

    internal bool IsLeafEmpty(int leaf)
    {
        lock (_gate)
            return _store.Tree.HashOf(MerkleTree.Levels - 1, leaf) == 0;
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
