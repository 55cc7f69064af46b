using GrainDb.Engine.Memory;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// Holds one range's replica on this node, open or closed, and its lifecycle. It changes only
/// under its <see cref="Lock"/>.
/// </summary>
internal abstract class FamilySlot(RangeId range, string node, ReplicaLife life)
{
    public RangeId Range => range;

    public ReplicaLife Life => life;

    protected string NodeName => node;

    /// <summary>One step at a time.</summary>
    public AsyncLock Lock { get; } = new();

    /// <summary>The last attempt to close the replica because its volume is away. It may wait for the lock.</summary>
    public Task Closing { get; set; } = Task.CompletedTask;

    /// <summary>Of the replica that was last in memory; another one with every opening.</summary>
    public volatile CheckpointQueue? Checkpoints;

    /// <summary>The replica while it is in memory.</summary>
    public abstract ILoggedReplica? Logged { get; }

    /// <summary>How long nobody has needed the replica.</summary>
    public abstract TimeSpan IdleFor { get; }

    /// <summary>Why the replica is broken; null when it is not.</summary>
    public Failure? Broken =>
        life.BrokenReason is not { } reason ? null
        : life.IsOutOfMemory ? OutOfMemory.Refusal(range, node)
        : life.HasDiskFailed
            ? Failure.NotApplied(ErrorCode.Unavailable, $"node {node} opens range {range} again: {reason}")
        : Failure.NotApplied(ErrorCode.Corruption, $"range {range} is broken on node {node}: {reason}");

    /// <summary>Reports a failure of the open replica to <see cref="ReplicaLife"/>. Needs no lock.</summary>
    public void Break(ILoggedReplica replica, string reason, bool mayReopen = true)
    {
        if (replica.IsOutOfMemory)
            life.RanOutOfMemory();
        else if (replica.HasDiskFailed && mayReopen)
            life.DiskFailed(reason);
        else
            life.Break(reason, mayReopen);
    }

    /// <summary>
    /// Reports a failure that no call of a leader has met. A job can break a replica while it fills it, and
    /// that range has no leader before the replica is opened again.
    /// </summary>
    public void NoticeFailure()
    {
        if (StorageFaults.OverlookFailure)
            return;
        if (life.BrokenReason is null && Logged is { BrokenReason: { } reason } replica && replica == Logged)
            Break(replica, reason);
    }

    /// <summary>
    /// Whether this process has seen the replica promise a higher epoch. Its files cannot tell while they are away.
    /// </summary>
    public virtual bool HasPromisedAbove(Guid replica, Epoch epoch) => false;

    /// <summary>Adds what the slot knows to the report of an idle replica.</summary>
    /// <param name="idle">The report of an idle one.</param>
    /// <param name="isDiskFull">Now. A log keeps what its last write met until the next one.</param>
    public abstract ReplicaReport Report(ReplicaReport idle, bool isDiskFull);

    /// <summary>Takes the replica out of memory and closes its files.</summary>
    public abstract Task CloseAsync(IScheduler scheduler);
}
