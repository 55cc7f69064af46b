using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Replicas;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// What this node is for each range. Its host may end a role at any time, also under load. That costs time and never
/// safety, which rests on epochs and on the node's one slot for each range.
/// </summary>
internal sealed class RangeRoles(
    ReplicaHost strong,
    EventualHost eventual,
    ICatalog catalog,
    LeaderHandover handover,
    RangeObserver observer
)
{
    /// <summary>The leaderships, and the replicas in memory.</summary>
    public IEnumerable<(RangeRole Role, RangeId Range)> Held =>
        strong
            .Leaders.Select(leader => (RangeRole.Leader, leader.Range))
            .Concat(strong.Open.Select(slot => (RangeRole.Replica, slot.Range)))
            .Concat(eventual.Open.Select(slot => (RangeRole.EventualReplica, slot.Range)));

    /// <summary>Whether the node has the role, or is taking or leaving it.</summary>
    public bool Holds(RangeRole role, RangeId range) =>
        role switch
        {
            RangeRole.Address => catalog.Find(range) is not null,
            RangeRole.Leader => strong.FindContender(range) is not null,
            RangeRole.Replica => IsInUse(strong.FindSlot(range)),
            _ => IsInUse(eventual.FindSlot(range)),
        };

    /// <summary>
    /// A leader hands its range over. A replica does that too if it leads, writes a checkpoint and leaves the memory.
    /// The next call to it opens it again.
    /// </summary>
    public async Task EndAsync(RangeRole role, RangeId range, CancellationToken cancellationToken)
    {
        // A node that stops ends all its roles in its own order.
        if (strong.IsLeaving || !Holds(role, range))
            return;
        if (role is RangeRole.Leader or RangeRole.Replica)
            await HandOverAsync(range, cancellationToken);
        if (role == RangeRole.Replica)
            await strong.UnloadAsync(range, cancellationToken);
        else if (role == RangeRole.EventualReplica)
            await eventual.UnloadAsync(range, cancellationToken);
    }

    private static bool IsInUse(FamilySlot? slot) =>
        slot is { Logged: not null } or { Lock.AllLeft.IsCompleted: false };

    /// <summary>It does not wait for the election, because the transferee may be ending its roles too.</summary>
    private Task HandOverAsync(RangeId range, CancellationToken cancellationToken)
    {
        if (strong.FindLeader(range) is not { } leader)
            return Task.CompletedTask;
        return Transferees.ForDrain(observer.Observe(range, leader)) is [var next, ..]
            ? handover.RunAsync(leader, next, ElectionReason.Operator, cancellationToken)
            : strong.HandOverAsync(leader, transferee: "");
    }
}
