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

    /// <summary>Stops or resumes taking states. It ends after all that were taken before.</summary>
    internal Task<bool> SealAsync(bool isSealed)
    {
        _isSealed = isSealed;
        return ChangeAsync(standing => standing);
    }

    /// <summary>
    /// All states that can still be read, and for each damaged place its leaf without a state. Blocks.
    /// </summary>
    internal IEnumerable<(int Leaf, KeyState? State)> ReadAround()
    {
        for (var leaf = 0; leaf < MerkleTree.Leaves; leaf++)
        {
            var (keys, areAll) = _store.ReadableKeys(leaf);
            foreach (var key in keys)
            {
                areAll &= _store.TryFind(key, out var stored);
                if (stored is not null)
                    yield return (leaf, new(key, stored.Encoded));
            }

            if (!areAll)
                yield return (leaf, null);
        }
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
