using System.Collections.Concurrent;
using System.Diagnostics;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// This node's replicas of one family. Each one's <see cref="ReplicaLife"/> decides what is done with it; here that is
/// done, one step after the other. What differs between the families is left to the derived class.
/// </summary>
internal abstract class FamilyHost<TSlot>(ReplicaOpener opener, IScheduler scheduler, TimeProvider time) : IFamilyHost
    where TSlot : FamilySlot
{
    private readonly ConcurrentDictionary<RangeId, TSlot> _slots = new();
    private volatile bool _isStopping;

    protected ReplicaOpener Opener => opener;

    protected NodeStorage Storage => opener.Storage;

    protected IScheduler Scheduler => scheduler;

    protected TimeProvider Time => time;

    /// <summary>
    /// When the data directory became this process's own: from then on nobody else grants anything on its replicas.
    /// </summary>
    protected long Started { get; private set; } = time.GetTimestamp();

    /// <summary>Replicas in memory.</summary>
    public IEnumerable<TSlot> Open => Slots.Where(slot => slot.Logged is not null);

    /// <summary>Replicas that somebody has needed.</summary>
    protected IEnumerable<TSlot> Slots => _slots.Select(slot => slot.Value);

    /// <summary>Call it when the data directory is open, before the first call of another node.</summary>
    public virtual void Start() => Started = time.GetTimestamp();

    /// <summary>Call it after the last call, and before the data directory is closed.</summary>
    public Task StopAsync(CancellationToken cancellationToken)
    {
        _isStopping = true;
        Storage.EndAdmission();
        return Task.WhenAll(_slots.Keys.Select(range => UnloadAsync(range, cancellationToken)).ToList());
    }

    public async Task UnloadAsync(RangeId range, CancellationToken cancellationToken)
    {
        var slot = SlotOf(range);
        using var locked = await InterruptAsync(slot);
        await CloseAsync(slot, checkpoint: true, cancellationToken);
    }

    /// <summary>
    /// Takes the replicas in memory out of service, as after a failure of their disk. It does not wait for their locks,
    /// because a disk may hang. One caller at a time.
    /// </summary>
    public void CloseAll(string reason)
    {
        foreach (var slot in Open)
        {
            slot.Life.DiskFailed(reason);
            if (slot.Closing.IsCompleted)
                (slot.Closing = CloseIfBrokenAsync(slot)).Abandon();
        }
    }

    public async Task RetireAsync(RangeId range)
    {
        var slot = SlotOf(range);
        slot.Life.Retire();
        Abort(slot);
        using var held = await slot.Lock.EnterAsync();
        await EndServiceAsync(slot);
    }

    public async Task<Failure?> RemoveReplicaAsync(RangeId range, Guid replica, Epoch epoch)
    {
        // Asked now, so that an earlier leader disturbs nothing, and again when the replica is closed: until then it
        // may promise.
        if (
            Storage.FindReplica(range)?.Id == replica
            && await scheduler.RunAsync(() => CheckRemoval(range, replica, epoch)) is { } refused
        )
            return refused;
        if (Storage.FindReplica(range)?.Id != replica && !Storage.RetireReplica(range, replica))
            return null;
        Failure? kept = null;
        await RemoveAsync(range, () =>
        {
            if ((kept = CheckRemoval(range, replica, epoch)) is not null || !Storage.RetireReplica(range, replica))
                return false;
            Storage.DeleteReplica(range, replica);
            return true;
        });
        return kept;
    }

    public async Task FinishRemovalAsync(RangeId range, Guid replica)
    {
        if (FindSlot(range) is { Lock.IsTaken: true })
            return;

        // On another thread, because the disk may hang.
        await scheduler.RunAsync(() => RemoveAsync(range, TryDelete)).Unwrap();

        bool TryDelete()
        {
            if (_isStopping || Storage.FindReplica(range)?.Id != replica || !Storage.IsRetired(range, replica))
                return false;
            Storage.DeleteReplica(range, replica);
            return true;
        }
    }

    /// <summary>Removes a replica of an eventual partition, but keeps its files.</summary>
    public Task SetAsideAsync(RangeId range, Guid replica) =>
        RemoveAsync(range, () => Storage.TrySetAside(range, replica));

    /// <summary>The same only if it is still lost. Its directory may have come back while the caller decided.</summary>
    /// <param name="range">The partition.</param>
    /// <param name="replica">The replica's id.</param>
    /// <param name="announce">Runs first, so that no crash leaves the files aside without a word.</param>
    public Task SetAsideIfLostAsync(RangeId range, Guid replica, Action announce) => RemoveAsync(range, () =>
        {
            if (SlotOf(range).Life is not { IsLost: true } life || (life.AwaitsFiles && MayHaveFiles(range)))
                return false;
            announce();
            return Storage.TrySetAside(range, replica);
        });

    public bool AwaitsDisk(RangeId range, ReplicaManifest.Entry entry) =>
        FindSlot(range) is { } slot
            ? slot is { Life.IsRetired: false, Lock.IsTaken: false }
                && (
                    slot.Life.AwaitsDisk
                    || (slot.Life.State == LifeState.Idle && Storage.MayLackRecords(entry))
                    || slot.Logged is { HasDiskFailed: true }
                )
            : Storage.MayLackRecords(entry);

    public abstract Task OpenAsync(RangeId range, Guid replica);

    public Task ForgetRangeAsync(RangeId range)
    {
        SlotOf(range).Life.Retire();
        return RemoveAsync(range, () =>
        {
            Storage.ForgetRange(range);
            return true;
        });
    }

    public virtual ReplicaReport Report(RangeId range, Guid replica)
    {
        var idle = new ReplicaReport
        {
            Range = range,
            Replica = replica,
            State = ReplicaState.Idle,
        };
        var slot = FindSlot(range);
        if (slot?.Logged is null && Storage.IsRetired(range, replica))
            return idle with { State = ReplicaState.Broken, Detail = "its files are being deleted" };
        if (slot is null)
            return idle; // nobody has needed it since the node started
        if (slot.Broken is { } broken)
            return idle with { State = ReplicaState.Broken, Detail = broken.Detail };
        if (slot.Life.UnmendedReason is { } reason)
            return idle with { State = ReplicaState.Broken, Detail = reason };
        return slot.Report(idle, isDiskFull: Storage.Room.FullReason is not null);
    }

    /// <summary>The slot where somebody has needed the replica; null where nobody has.</summary>
    public TSlot? FindSlot(RangeId range) => _slots.GetValueOrDefault(range);

    protected TSlot SlotOf(RangeId range) => _slots.GetOrAdd(range, NewSlot);

    protected abstract TSlot NewSlot(RangeId range);

    /// <summary>Opens the replica's files and puts it into its slot. Blocks.</summary>
    protected abstract void OpenFiles(TSlot slot);

    /// <summary>Stops the replica of a range that is being deleted. Requires the slot's lock.</summary>
    protected abstract Task EndServiceAsync(TSlot slot);

    /// <summary>Ends an attempt to lead, which might hold the slot's lock for long.</summary>
    protected virtual void Abort(TSlot slot) { }

    /// <summary>Requires the slot's lock.</summary>
    protected virtual Task EndLeadershipAsync(TSlot slot) => Task.CompletedTask;

    protected abstract void TellCheckpointFailed(RangeId range, string reason);

    /// <summary>Makes the replica usable, where that can be done now.</summary>
    protected async Task UseAsync(TSlot slot, bool byLeader)
    {
        Debug.Assert(slot.Lock.IsTaken);
        if (slot.Logged is { IsOutOfMemory: true })
            slot.Life.RanOutOfMemory(); // whoever met it may have had no memory to say so
        slot.NoticeFailure();

        // Only a leader's attempt declares a voter lost, so the others leave the next attempt to it. And a leader must
        // not wait for this look: a heartbeat takes only an answer that is there at once.
        if (slot.Life.AwaitsFiles && !byLeader)
        {
            if (!await scheduler.RunAsync(() => MayHaveFiles(slot.Range)))
                return;
            slot.Life.FilesReturned();
        }

        if (!await Storage.Admission || _isStopping || !slot.Life.ShouldOpen())
            return;
        await CloseAsync(slot, checkpoint: false, CancellationToken.None);
        slot.Checkpoints = new CheckpointQueue((pace, token) => WriteCheckpoint(slot, pace, token), scheduler, time);
        await scheduler.RunAsync(() =>
            slot.Life.Open(byLeader, () => OpenIfDescriptorsAreFree(slot), () => opener.TryDiscardDamaged(slot.Range))
        );
    }

    protected async Task CloseAsync(TSlot slot, bool checkpoint, CancellationToken cancellationToken)
    {
        Debug.Assert(slot.Lock.IsTaken);
        await EndLeadershipAsync(slot);
        if (slot.Logged is not { } replica)
            return;
        await slot.Checkpoints!.CloseAsync();
        if (replica.BrokenReason is { } reason)
            slot.Break(replica, reason); // a log that failed is not forgotten with its memory
        else if (checkpoint && (replica.HasChanges || replica.ShouldCheckpoint()))
            await scheduler.RunAsync(() => WriteCheckpoint(slot, pace: null, cancellationToken));
        await slot.CloseAsync(scheduler);
        slot.Life.Closed();
    }

    private async Task CloseIfBrokenAsync(TSlot slot)
    {
        using var locked = await InterruptAsync(slot);
        if (slot.Life.BrokenReason is not null)
            await CloseAsync(slot, checkpoint: false, CancellationToken.None);
    }

    private bool MayHaveFiles(RangeId range)
    {
        try
        {
            return Storage.HasFiles(Storage.DirectoryOf(range));
        }
        catch (IOException)
        {
            return true;
        }
    }

    /// <summary>An open replica keeps a descriptor, and the last ones are for those that are open.</summary>
    private void OpenIfDescriptorsAreFree(TSlot slot)
    {
        if (slot.Range != RangeId.Meta)
            Descriptors.RequireFree(Storage.DirectoryOf(slot.Range));
        OpenFiles(slot);
    }

    private Failure? CheckRemoval(RangeId range, Guid replica, Epoch epoch) =>
        FindSlot(range)?.HasPromisedAbove(replica, epoch) == true || opener.FindPromisedEpoch(range) > epoch
            ? Failure.NotApplied(
                ErrorCode.Unavailable,
                $"replica {replica} of range {range} has promised an epoch above {epoch.Value}: another leader decides"
            )
            : null;

    /// <summary>
    /// Closes the replica and deletes it, where <paramref name="tryDelete"/> does. Otherwise it is opened again when
    /// somebody needs it.
    /// </summary>
    private async Task RemoveAsync(RangeId range, Func<bool> tryDelete)
    {
        var slot = SlotOf(range);
        using var locked = await InterruptAsync(slot);
        await CloseAsync(slot, checkpoint: false, CancellationToken.None);
        if (!tryDelete())
            return;
        slot.Life.Removed();
        _slots.TryRemove(KeyValuePair.Create(range, slot));
    }

    /// <summary>Takes the slot's lock, and ends what might hold it for long.</summary>
    private async Task<IDisposable> InterruptAsync(TSlot slot)
    {
        slot.Checkpoints?.End();
        Abort(slot);
        return await slot.Lock.EnterAsync();
    }

    private Lsn? WriteCheckpoint(TSlot slot, CheckpointPace? pace, CancellationToken cancellationToken)
    {
        try
        {
            return slot.Logged?.Checkpoint(pace, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return null; // the log has everything
        }
        catch (Exception exception)
            when (exception is IOException or WalBrokenException or ObjectDisposedException
                || OutOfMemory.IsCause(exception)
            )
        {
            // A full disk is told once for the node.
            if (exception is not DiskFullException || Storage.Room.FullReason is null)
                TellCheckpointFailed(slot.Range, exception.Message);
            return null;
        }
    }
}
