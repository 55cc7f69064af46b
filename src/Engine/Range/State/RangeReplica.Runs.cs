using System.Diagnostics;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>Moves the replica's versions to runs, and replaces runs that are damaged.</summary>
internal sealed partial class RangeReplica : IRunOwner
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

    /// <summary>About what the newest checkpoint takes on another node's disk.</summary>
    internal long SnapshotBytes => Log.CheckpointBytes + _state.Store.RunBytes;

    internal bool HasDamagedRun => _state.Store.Stack is { IsDamaged: true };

    /// <summary>Whether writes have outrun the merges.</summary>
    internal bool HasTooManyRuns => _state.Store.Stack?.Layers.Runs.Length > MergePolicy.MaxRuns;

    /// <summary>
    /// While a sound copy arrives, the replica writes no checkpoint: that copy must become its newest.
    /// </summary>
    internal bool IsBeingRepaired { get; set; }

    /// <summary>A follower can be repaired only from a checkpoint at or after this record.</summary>
    internal Lsn WantedCheckpoint { get; set; }

    /// <summary>Whether it still has versions that were given up.</summary>
    internal bool IsGivingUp => _state.GivenUp.Count > 0;

    internal MendingBasis MendingBasis
    {
        get
        {
            lock (Gate)
                return new(
                    AppliedLsn,
                    _state.Splits.TryPeek(out var split) ? split.GcThreshold : _state.Store.GcThreshold,
                    [.. _state.GivenUp]
                );
        }
    }

    /// <summary>
    /// Whether the replica may begin runs although its memory would do. A single voter may not: its two whole
    /// checkpoints outlive a damaged block, whereas only a peer can mend a run. A move gives it other voters for a
    /// moment, but runs stay for good. So the voters of the newest checkpoint count too.
    /// </summary>
    internal bool PrefersRuns
    {
        get
        {
            Debug.Assert(Gate.IsHeldByCurrentThread);
            return Options.Runs is { MayBegin: true }
                && Configurations.Current.Voters.Length > 1
                && Configurations.At(Log.CheckpointLsn).Voters.Length > 1;
        }
    }

    private bool WaitsForRepair =>
        _failure is not null || IsGivingUp || (IsBeingRepaired && Log.BytesSinceCheckpoint < MaxLogBytesOfRepair);

    void IRunOwner.Freeze() => Freeze();

    void IRunOwner.FlushFrozen() => FlushFrozen(freedBytes: 0);

    RunMerge? IRunOwner.BeginMerge(bool looksForGarbage)
    {
        if (!HasRuns)
            return null;
        if (looksForGarbage)
            BeginPurges();
        var room = RunFiles!.Room.Measure();
        var garbage = looksForGarbage ? FindGarbage(room) : null;
        if (garbage is not null && _state.Store.Stack?.Threshold < _state.Store.GcThreshold)
            Freeze(); // the rewrite reads the frozen tables, so it needs no room for their flush
        lock (Gate)
            return _state.Store.Stack?.BeginMerge(garbage, room, _state.Store.Table.Oldest);
    }

    /// <summary>Writes all versions in memory to a run. Blocks.</summary>
    internal void Flush()
    {
        Freeze();
        FlushFrozen(freedBytes: 0);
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

    /// <summary>Gives gaps up without a record. Only for a replica from which no other one gets records.</summary>
    internal void GiveUp(KeyGap[] gaps)
    {
        lock (Gate)
            _state.GivenUp.Enqueue(new(AppliedTimestamp, gaps));
    }

    /// <summary>
    /// Puts mended runs in the place of others. Blocks. They must erase all that is given up by now: a peer leaves
    /// those versions out, and without their gap the older ones would show.
    /// </summary>
    /// <param name="stack">The layers from which they were made.</param>
    /// <param name="old">The runs that go.</param>
    /// <param name="mended">Those that come.</param>
    /// <param name="basis">Their threshold, and what no layer has any more with them.</param>
    /// <returns>False if something else has changed the runs, the threshold or what is given up.</returns>
    internal bool TryMend(LayerStack stack, SortedRun[] old, SortedRun[] mended, MendingBasis basis)
    {
        _pace?.Hurry();
        lock (_flushing) // a checkpoint that is under way may have an older threshold
        {
            lock (Gate)
            {
                if (
                    _state.Store.Stack != stack
                    || MendingBasis.Threshold != basis.Threshold
                    || !_state.GivenUp.SequenceEqual(basis.GivenUp)
                    || !stack.TryReplace(new(RunFiles!, [], old), mended)
                )
                    return false;
                _state.Store.Table.EmptyIntervals.Clear();
                foreach (var _ in basis.GivenUp)
                {
                    _state.GivenUp.Dequeue();
                    stack.NoteErased();
                }

                return true;
            }
        }
    }

    private void Freeze()
    {
        _pace?.Hurry();
        lock (_flushing)
        {
            lock (Gate)
            {
                Log.NoteStateBytes(_state.Store.PayloadBytes); // the flush or rewrite that follows may drop much
                if (IsLoaded)
                    _state.Store.Freeze(RunFiles!, mayCollect: _state.Splits.Count == 0);
                CountMemory();
            }
        }
    }

    /// <summary>
    /// Gives the replica layers while a record is applied, unless a checkpoint or a split needs its table to stay. It
    /// cannot wait for those, because it holds the gate.
    /// </summary>
    private void TryBeginRuns()
    {
        if (HasRuns || !PrefersRuns || _flushing.IsHeldByCurrentThread || !_flushing.TryEnter())
            return;
        try
        {
            _state.Store.Freeze(RunFiles!, mayCollect: _state.Splits.Count == 0);
        }
        finally
        {
            _flushing.Exit();
        }
    }

    private void FlushFrozen(long freedBytes)
    {
        _pace?.Hurry();
        lock (_flushing)
        {
            _state.Store.FlushFrozen(freedBytes);
            lock (Gate)
                CountMemory();
        }
    }

    private void BeginPurges()
    {
        lock (Gate)
        {
            if (
                _state is not { Store.Stack: { } stack, Splits.Count: 0 } state
                || !RunFiles!.Garbage.BeginPurges(stack.Layers, state.Store.GcThreshold, state.Erasure.WantedUpTo)
            )
                return;
        }

        try
        {
            Flush();
        }
        catch (DiskFullException)
        {
            // The purge may make the room, and the next checkpoint flushes.
        }
    }

    private RunFile? FindGarbage(FreeRoom room)
    {
        StoreView view;
        lock (Gate)
        {
            if (!HasRuns || _state.Splits.Count > 0)
                return null;
            view = Store.OpenView();
        }

        using (view)
            return RunFiles!.Garbage.FindNext(view, room);
    }

    /// <summary>
    /// Whether the first checkpoint that flushes is due. It does not wait for more log, which after a large whole
    /// checkpoint may never come. On a nearly full disk checkpoints stay whole, because the reserve was kept for that.
    /// Takes the gate.
    /// </summary>
    private bool HasOutgrownCheckpoints()
    {
        long stateBytes;
        lock (Gate)
        {
            // Old versions do not count. They pass, whereas runs stay, and a scan of runs must step over each of them.
            var table = _state.Store.Table;
            stateBytes = _state.Store.PayloadBytes;
            var liveBytes = (double)stateBytes * table.LiveKeys / Math.Max(1, table.Versions);
            if (HasRuns || !PrefersRuns || liveBytes <= Options.Runs!.Sizes.WholeCheckpointBytes)
                return false;
        }

        try
        {
            return RunFiles!.Room.ForFlush(freedBytes: 0) >= stateBytes;
        }
        catch (IOException)
        {
            return false; // the replica was deleted meanwhile
        }
    }

    /// <summary>If the run does not fit, the files that merges have replaced go all the same.</summary>
    private void FlushForCheckpoint(RangeState state, Lsn start)
    {
        try
        {
            FlushFrozen(Log.BytesBefore(KeptAfter(start)));
        }
        catch (DiskFullException)
        {
            RunCheckpoint.Amend(Log, state.Store.Stack!, state.LastThresholdUse);
            Log.TruncatePrefix(KeptAfter(Log.CheckpointLsn));
            throw;
        }
    }

    private void ChangeCheckpoints(Action change)
    {
        if (RunFiles is null)
            change();
        else
            RunFiles.ChangeCheckpoints(change);
    }
}
