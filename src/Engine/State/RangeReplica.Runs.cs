using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>Moves the replica's versions to runs, and replaces runs that are damaged.</summary>
public sealed partial class RangeReplica : IRunOwner
{
    /// <summary>A repair that has stalled does not keep the log from shrinking beyond this size.</summary>
    private const long MaxLogBytesOfRepair = 1L << 30;

    // Held while a table is frozen or flushed, and by all who need the table to stay. Taken before the gate.
    private readonly Lock _flushing = new();

    RunDirectory? IRunOwner.RunFiles => RunFiles;

    LayerStack? IRunOwner.Stack => _state.Store.Stack;

    long IRunOwner.TableBytes
    {
        get
        {
            lock (Gate)
                return _state.Store.FlushableBytes;
        }
    }

    /// <summary>Null for a replica that never gets runs.</summary>
    internal RunDirectory? RunFiles { get; }

    internal bool HasRuns => _state.Store.HasLayers;

    internal bool HasDamagedRun => _state.Store.Stack is { IsDamaged: true };

    /// <summary>Whether writes have outrun the merges.</summary>
    internal bool HasTooManyRuns => _state.Store.Stack?.Layers.Runs.Length > MergePolicy.MaxRuns;

    /// <summary>
    /// While a sound copy arrives, the replica writes no checkpoint: that copy must become its newest.
    /// </summary>
    internal bool IsBeingRepaired { get; set; }

    /// <summary>A follower can be repaired only from a checkpoint at or after this record.</summary>
    internal Lsn WantedCheckpoint { get; set; }

    private bool WaitsForRepair =>
        _failure is not null || (IsBeingRepaired && Log.BytesSinceCheckpoint < MaxLogBytesOfRepair);

    void IRunOwner.Freeze() => Freeze();

    void IRunOwner.FlushFrozen() => FlushFrozen();

    RunMerge? IRunOwner.BeginMerge(bool looksForGarbage)
    {
        var takesAll = looksForGarbage && HasMuchGarbage();
        if (takesAll)
            Flush();
        lock (Gate)
            return _state.Store.Stack?.BeginMerge(takesAll, _state.Store.Table.Oldest);
    }

    /// <summary>Writes all versions in memory to a run. Blocks.</summary>
    internal void Flush()
    {
        Freeze();
        FlushFrozen();
    }

    /// <summary>Whether a copy of this replica on its node must go straight to runs.</summary>
    internal bool NeedsRunsForCopy()
    {
        lock (Gate)
            return HasRuns || ShouldBypassMemory(_state.Store.AllocatedBytes);
    }

    internal bool ShouldBypassMemory(long bytes) => Options.Runs?.ShouldBypassMemory(bytes) ?? false;

    /// <summary>
    /// Makes another replica's state at a committed record of this log the newest checkpoint, and the one before it.
    /// Log and vote stay. The replica then counts as broken, so that the host opens it again from there.
    /// </summary>
    /// <returns>False if that is impossible now.</returns>
    internal bool TryRepair(Lsn lsn, ReadOnlyMemory<byte> meta, List<byte[]> blocks)
    {
        if (Interlocked.Exchange(ref _checkpointing, 1) != 0)
            return false;
        try
        {
            if (lsn < Log.CheckpointLsn)
                return false;
            ChangeCheckpoints(() =>
            {
                using var writer = Log.BeginCheckpoint(lsn, meta.Span, pace: null, hasRuns: true);
                blocks.ForEach(block => writer.WriteBlock(block));
                writer.Commit();
                MarkDamaged("a sound copy has replaced its damaged runs");
                Log.CopyCheckpoint(pace: null, CancellationToken.None);
            });
            return true;
        }
        finally
        {
            Volatile.Write(ref _checkpointing, 0);
        }
    }

    private void Freeze()
    {
        _pace?.Hurry();
        lock (_flushing)
        {
            lock (Gate)
            {
                if (IsLoaded)
                    _state.Store.Freeze(RunFiles!, mayCollect: _state.Splits.Count == 0);
                CountMemory();
            }
        }
    }

    private void FlushFrozen()
    {
        _pace?.Hurry();
        lock (_flushing)
        {
            RunMerge? flush;
            lock (Gate)
                flush = _state.Store.Stack?.BeginFlush(_state.Store.Table.Oldest);
            using (flush)
                flush?.Run(progress: null);
            lock (Gate)
                CountMemory();
        }
    }

    private bool HasMuchGarbage()
    {
        StoreView view;
        LayerStack stack;
        Timestamp threshold;
        lock (Gate)
        {
            if (!HasRuns || _state.Splits.Count > 0)
                return false;
            (view, stack, threshold) = (Store.OpenView(), Store.Stack!, Store.GcThreshold);
        }

        using (view)
            return stack.HasMuchGarbage(view, threshold);
    }

    private void ChangeCheckpoints(Action change)
    {
        if (RunFiles is null)
            change();
        else
            RunFiles.ChangeCheckpoints(change);
    }
}
