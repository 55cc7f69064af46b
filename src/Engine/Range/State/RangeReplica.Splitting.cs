using System.Diagnostics;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>
/// What a replica does after its range was split. It keeps the versions that belong to the new range, and writes no
/// checkpoint, at least until the new range is led. So until then, every replica that has the record can fill its
/// neighbour of the new range, also after a crash, because it applies the record again.
/// </summary>
internal sealed partial class RangeReplica
{
    private const int RemovedPerSlice = 16_384;

    // The record of the last split that was finished since the replica was opened. Guarded by the gate.
    private Lsn _lastSplit;

    /// <summary>
    /// Called when a split was applied, with the gate: it must be quick and take no locks. Applying happens again after
    /// a crash.
    /// </summary>
    public Action? SplitApplied { get; set; }

    /// <summary>
    /// Where the range ends since it was last split; null if it never was, or the state is not loaded.
    /// </summary>
    public RangeBound? Bound
    {
        get
        {
            lock (Gate)
                return _state.Bound;
        }
    }

    /// <summary>The oldest split that is unfinished here; null if there is none.</summary>
    public RangeSplit? UnfinishedSplit
    {
        get
        {
            lock (Gate)
                return _state.Splits.TryPeek(out var split) ? split : null;
        }
    }

    /// <summary>
    /// Whether the newest checkpoint and the log behind it have keys that a split gave to another range. A new replica
    /// would get these too.
    /// </summary>
    public bool HasSplitKeysInFiles
    {
        get
        {
            lock (Gate)
                return _state.Splits.Count > 0 || _lastSplit > Log.CheckpointLsn;
        }
    }

    /// <summary>
    /// Removes the versions that belong to the new range now. Call it when that range is led. Blocks, but other work
    /// continues.
    /// </summary>
    /// <returns>
    /// False while a checkpoint from before the split is being written: it must have all versions. Call it again.
    /// </returns>
    public bool TryFinish(RangeSplit split)
    {
        if (Interlocked.Exchange(ref _checkpointing, 1) != 0)
        {
            _pace?.Hurry();
            return false;
        }

        try
        {
            using var flushing = _flushing.EnterScope();
            if (HasRuns)
                return TryCutRuns(split);
            for (var more = true; more; )
            {
                lock (Gate)
                {
                    if (!_state.Splits.TryPeek(out var oldest) || oldest != split)
                        return true; // a snapshot has replaced the state
                    try
                    {
                        more = _state.Store.Table.RemoveSlice(split.Head.Key.Span, RemovedPerSlice);
                        CountMemory();
                    }
                    catch (OutOfMemoryException)
                    {
                        DropState();
                        throw;
                    }

                    if (!more)
                        _lastSplit = _state.Splits.Dequeue().Lsn;
                }
            }

            return true;
        }
        finally
        {
            Volatile.Write(ref _checkpointing, 0);
        }
    }

    /// <summary>
    /// Returns about how many bytes a copy of the versions in an interval of keys has. The state must be loaded. Takes
    /// some milliseconds per million versions.
    /// </summary>
    public long MeasureCopy(byte[] start, byte[]? end)
    {
        lock (Gate)
            return Store.MeasureFrom(start) - (end is null ? 0 : Store.MeasureFrom(end));
    }

    /// <summary>
    /// Up to when the versions here can be complete for a key that the range once had: until the split that took the
    /// key, or without an end if none was applied. Null if the versions are removed.
    /// </summary>
    internal Timestamp? FindHeldUntil(byte[] key)
    {
        Debug.Assert(Gate.IsHeldByCurrentThread);
        if (IsBelow(_state.Bound))
            return Timestamp.Max;
        return _state
            .Splits.FirstOrDefault(split =>
                split.Head.Key.Span.SequenceCompareTo(key) <= 0 && IsBelow(split.BoundBefore)
            )
            ?.Timestamp;

        bool IsBelow(RangeBound? bound) => bound is null || bound.End.Span.SequenceCompareTo(key) > 0;
    }

    /// <summary>Copies the state of the new range as it was at the split. Blocks, but other work continues.</summary>
    /// <returns>
    /// False if the state is gone, or while a checkpoint is being written. That is then finished at full speed, and the
    /// caller must look again.
    /// </returns>
    internal bool TryCopy(RangeSplit split, BlockWriter into, RunSink? sink, CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _checkpointing, 1) != 0)
        {
            _pace?.Hurry();
            return false;
        }

        try
        {
            using var flushing = _flushing.EnterScope();
            if (IsGivingUp || (HasRuns && sink is null))
                return false;
            if (HasRuns)
                Flush();
            StoreView? view;
            RangeState state;
            RangeStateCheckpoint copy;
            lock (Gate)
            {
                if (!_state.Splits.TryPeek(out var oldest) || oldest != split)
                    return false; // a snapshot has replaced the state, and what belongs to the new range is gone
                state = _state;
                copy = state.BeginCopy(split);
                view = HasRuns ? Store.OpenView() : null;
            }

            try
            {
                if (view is not null)
                    sink!.Take(view.Layers, split.Head.Key.ToArray(), split.GcThreshold);
                state.WriteBlocks(copy, into, Options.CheckpointBlockBytes, Gate, cancellationToken);
            }
            finally
            {
                view?.Dispose();
                lock (Gate)
                    state.EndCheckpoint(copy);
            }

            return true;
        }
        finally
        {
            Volatile.Write(ref _checkpointing, 0);
        }
    }

    /// <summary>
    /// Returns a key that divides the range into halves of about one size; null if it has none. Blocks.
    /// </summary>
    internal byte[]? FindMiddle()
    {
        lock (Gate)
        {
            // Samples come only from runs.
            var largest = Store.Stack?.Layers.Frozen.Append(Store.Table).MaxBy(table => table.PayloadBytes);
            if (
                largest?.PayloadBytes > Store.Stack?.Layers.Runs.Sum(run => run.Summary.Payload)
                && largest.SplitKeyNearMiddle() is { } middle
            )
                return middle;
        }

        try
        {
            return Read(table => table.SplitKeyNearMiddle(), VersionSamples.FindMiddle);
        }
        catch (Exception exception) when (exception is WalCorruptionException or ObjectDisposedException)
        {
            return null; // this leader is about to end
        }
    }

    /// <returns>False if a merge came between.</returns>
    private bool TryCutRuns(RangeSplit split)
    {
        Flush();
        StoreView view;
        lock (Gate)
        {
            if (UnfinishedSplit != split)
                return true;
            view = Store.OpenView();
        }

        using (view)
        {
            using var writer = new RunWriter(RunFiles!);
            var lower = RunSplitting.Below(view.Layers, split.Head.Key.ToArray(), writer);
            lock (Gate)
            {
                if (!Store.Stack!.TryReplace(view.Layers, lower))
                    return false;
                _lastSplit = _state.Splits.Dequeue().Lsn;
                return true;
            }
        }
    }
}
