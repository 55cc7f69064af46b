using GrainDb.Engine.Eventual;
using GrainDb.Engine.Life;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// This node's eventual replicas. A damaged one is never used again: <c>EventualReplacement</c> puts another one, of a
/// new incarnation, in its place.
/// </summary>
internal sealed class EventualHost(
    NodeOptions node,
    NodeStorage storage,
    TimeProvider time,
    ILogger<EventualHost> logger
) : FamilyHost<EventualSlot>(storage, time)
{
    /// <summary>Runs a flush.</summary>
    public static readonly Action<Action> OnThreadPool = static work =>
        ThreadPool.UnsafeQueueUserWorkItem(static run => run(), work, preferLocal: false);

    /// <summary>The id of this node's replica, if it has one that is eventual.</summary>
    public Guid? IdOf(RangeId partition) =>
        Storage.FindReplica(partition) is { IsEventual: true } entry ? entry.Id : null;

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

        return IdOf(partition) == replica && Storage.Clock.IsSettled // it would have to write timestamps
            ? OpenAsync(SlotOf(partition), replica)
            : new((EventualReplica?)null);
    }

    /// <summary>The replica where it is in memory; for what must not keep it there.</summary>
    public EventualReplica? FindOpen(RangeId partition) => FindSlot(partition)?.Replica;

    /// <summary>
    /// How long ago the replica in memory that has waited longest agreed with all others; zero when none waits.
    /// </summary>
    public TimeSpan OldestAgreement()
    {
        var now = Time.GetUtcNow();
        return Open.Select(slot => now - (slot.LastAgreement ?? slot.FirstOpened ?? now)).DefaultIfEmpty().Max();
    }

    protected override EventualSlot NewSlot(RangeId range) =>
        new(range, node.Name, Time, new ReplicaLife(votes: false, Time, (news, reason) =>
            {
                if (news == LifeNews.Broken)
                    EventualHostLog.Broken(logger, range, reason);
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
        slot.Replica = Storage.OpenEventualReplica(slot.Range, OnThreadPool);
        slot.FirstOpened ??= Time.GetUtcNow();
    }

    protected override Task EndServiceAsync(EventualSlot slot) =>
        CloseAsync(slot, checkpoint: false, CancellationToken.None);

    protected override void TellCheckpointFailed(RangeId range, string reason) =>
        EventualHostLog.CheckpointFailed(logger, range, reason);

    private async ValueTask<EventualReplica?> OpenAsync(EventualSlot slot, Guid replica)
    {
        using (await slot.EnterAsync())
        {
            if (!slot.Life.IsRetired)
                await UseAsync(slot, byLeader: false);
        }

        return slot is { Replica: { } open, Life.BrokenReason: null } && open.Id == replica ? open : null;
    }
}
