using GrainDb.Engine.Eventual;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// This node's eventual replicas. One whose files are damaged is not opened again, unless its log is salvaged.
/// One whose directory was missing is, when that comes back.
/// <c>DamagedPartitions</c> decides when another one, of a new incarnation, may take its place.
/// </summary>
internal sealed class EventualHost(
    INodeSettings node,
    ReplicaOpener opener,
    HybridLogicalClock clock,
    MemoryGuard memory,
    RunStorage runs,
    IScheduler scheduler,
    TimeProvider time,
    ILogger<EventualHost> logger
) : FamilyHost<EventualSlot>(opener, scheduler, time)
{
    /// <summary>Replicas whose checkpoints are below this part of the memory budget are loaded side by side.</summary>
    private const int NegligiblePart = 1024;

    /// <summary>How long a request waits until the node has unloaded idle ranges for its replica.</summary>
    private static readonly TimeSpan RoomTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan RoomRound = TimeSpan.FromMilliseconds(100);

    private readonly Lock _largeLoad = new();

    /// <summary>The partitions whose replicas could not be opened, because their files are damaged or gone.</summary>
    public IEnumerable<RangeId> Unreadable => Slots.Where(slot => slot.Life.IsLost).Select(slot => slot.Range);

    public override ReplicaReport Report(RangeId range, Guid replica)
    {
        var report = base.Report(range, replica);
        return FindSlot(range) is { Life.IsLost: true } slot
            ? report with
            {
                Detail = $"range {range} is broken on node {node.Name}: {slot.Problem}",
                IsDamagedPartition = true,
                Lsn = slot.Damage?.Remains ?? Lsn.Zero,
            }
            : report;
    }

    /// <summary>The id of this node's replica, if it has one that is eventual.</summary>
    public Guid? IdOf(RangeId partition) =>
        Storage.FindReplica(partition) is { IsEventual: true } entry ? entry.Id : null;

    /// <summary>
    /// Whether this node has one of the partition's first replicas, and has never opened it. Such a replica has no key,
    /// and needs no repair.
    /// </summary>
    public bool IsUnused(RangeId partition) =>
        Storage.FindReplica(partition) is { IsOpened: false } entry && entry.Initial != RangeConfiguration.Unknown;

    /// <summary>
    /// The replica with this id, opened where it is idle; null when it is not here, or cannot be used now.
    /// </summary>
    public ValueTask<EventualReplica?> FindAsync(RangeId partition, Guid replica)
    {
        if (FindSlot(partition) is { Replica: { } open, Life.BrokenReason: null } slot && open.Id == replica)
        {
            slot.Touch();
            if (open.BrokenReason is not { } reason)
                return new(open);
            slot.Break(open, reason);
            return new((EventualReplica?)null);
        }

        return IdOf(partition) == replica && clock.IsSettled // it would have to write timestamps
            ? OpenAsync(SlotOf(partition), replica)
            : new((EventualReplica?)null);
    }

    /// <summary>The replica where it is in memory and works; for what must not keep it there.</summary>
    public EventualReplica? FindOpen(RangeId partition) =>
        FindSlot(partition)?.Replica is { BrokenReason: null } open ? open : null;

    /// <summary>Whether the replica stays on disk because the node has no memory for it.</summary>
    public bool LacksRoom(RangeId partition) => FindSlot(partition) is { LacksRoom: true };

    /// <summary>
    /// How long ago the replica in memory that has waited longest agreed with all others; zero when none waits.
    /// </summary>
    public TimeSpan OldestAgreement()
    {
        var now = Time.GetUtcNow();
        return Open.Select(slot => now - (slot.LastAgreement ?? slot.FirstOpened ?? now)).DefaultIfEmpty().Max();
    }

    /// <summary>Merges the states of another replica into this node's.</summary>
    public ValueTask<MergeAnswer> MergeAsync(RangeId partition, MergeRequest request)
    {
        var finding = FindAsync(partition, request.Replica);
        return finding is { IsCompletedSuccessfully: true, Result: { } open }
            ? new(open.MergeAsync(request))
            : LaterAsync();

        async ValueTask<MergeAnswer> LaterAsync() =>
            await finding is { } replica ? await replica.MergeAsync(request)
            : LacksRoom(partition)
                ? new(EventualOutcome.Unable, "its node has no memory to load it") { Memory = MemoryLevel.Exhausted }
            : new(EventualOutcome.UnknownReplica, "");
    }

    /// <summary>
    /// Lets a lost replica open with what remains of its log. It may lose acknowledged writes, and its epoch and floor.
    /// So this takes an operator's consent, and a partition without another member.
    /// </summary>
    /// <returns>False if nothing remains, or the replica is not lost. Nothing was changed.</returns>
    /// <exception cref="IOException">The call may be repeated.</exception>
    public async Task<bool> TrySalvageAsync(RangeId range, Guid replica)
    {
        var slot = SlotOf(range);
        using var locked = await slot.Lock.EnterAsync();
        if (
            slot is not { Life.IsLost: true, Damage.Cause: { } cause }
            || Storage.FindReplica(range) is not { } entry
            || entry.Id != replica
            || !await Scheduler.RunAsync(() =>
                Storage.Tails.TrySalvage(range, entry, Storage.DirectoryOf(range), cause)
            )
        )
            return false;
        slot.IsJustSalvaged = true;
        slot.Life.FilesReturned();
        return true;
    }

    public override async Task OpenAsync(RangeId range, Guid replica) => await FindAsync(range, replica);

    protected override EventualSlot NewSlot(RangeId range) =>
        new(range, node.Name, Time, Opener.NewLife(votes: false, Time, (news, reason) =>
            {
                if (news == LifeNews.Broken)
                    EventualHostLog.Broken(logger, range, FindSlot(range)?.Problem ?? reason);
                else if (news == LifeNews.OutOfMemory)
                    ReplicaHostLog.OutOfMemory(logger, range);
                else if (news == LifeNews.NotOpened)
                    EventualHostLog.NotOpened(logger, range, reason);
                else
                    ReplicaHostLog.Reopened(logger, range, reason);
            }));

    protected override void OpenFiles(EventualSlot slot)
    {
        slot.Touch();
        var bytes = Storage.CheckpointBytes(slot.Range);

        // Small keys take several times the bytes of their checkpoint. One load must be counted before the next asks.
        if (bytes > memory.BudgetBytes / NegligiblePart)
        {
            lock (_largeLoad)
                Load(slot, bytes);
        }
        else
        {
            Load(slot, bytes);
        }

        slot.FirstOpened ??= Time.GetUtcNow();
    }

    private void Load(EventualSlot slot, long bytes)
    {
        // The replica counts its states while it reads them, and flushes them if it can.
        slot.LacksRoom = !memory.AskForRoom(runs.MayBegin ? 0 : bytes);
        if (slot.LacksRoom)
            throw new IOException(memory.DescribeNoRoom(bytes)); // so its life takes it for passing
        slot.Damage = null;
        try
        {
            slot.Replica = Opener.OpenEventualReplica(slot.Range, Scheduler.Schedule);
            slot.IsJustSalvaged = false;
        }
        catch (WalCorruptionException damage) when (damage is not (UnknownFormatException or { LacksAllFiles: true }))
        {
            if (
                !slot.IsJustSalvaged
                && Storage.FindReplica(slot.Range) is { IsOpened: true } entry
                && Storage.Tails.FindRemains(slot.Range, entry) is { Value: > 0 } remains
            )
                slot.Damage = new(damage, remains);
            throw;
        }
    }

    protected override Task EndServiceAsync(EventualSlot slot) =>
        CloseAsync(slot, checkpoint: false, CancellationToken.None);

    protected override void TellCheckpointFailed(RangeId range, string reason) =>
        EventualHostLog.CheckpointFailed(logger, range, reason);

    private async ValueTask<EventualReplica?> OpenAsync(EventualSlot slot, Guid replica)
    {
        var budget = new TimeBudget(Time, RoomTimeout);
        do
        {
            using (await slot.Lock.EnterAsync())
            {
                if (!slot.Life.IsRetired)
                    await UseAsync(slot, byLeader: false);
            }
        } while (slot.LacksRoom && await budget.TryPauseAsync(RoomRound, CancellationToken.None));

        return slot is { Replica: { } open, Life.BrokenReason: null } && open.Id == replica ? open : null;
    }
}
