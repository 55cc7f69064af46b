using GrainDb.Engine.Ranges;

namespace GrainDb.Cluster.Tests.Replication;

/// <summary>
/// A leader that stays until this is disposed, however late its heartbeats are. To campaign, to hand over and to step
/// down, a node needs the lock of its replica's slot, and this holds those locks. Requests and replication go on
/// without them. Dispose it before a node stops.
/// </summary>
internal sealed class HeldLeader(RangeLeader leader, List<IDisposable> locks) : HeldSlots(locks)
{
    public RangeLeader Leader => leader;
}

/// <summary>The locks of the slots of a range's replicas. Dispose it before a node stops.</summary>
internal class HeldSlots(List<IDisposable> locks) : IDisposable
{
    public void Dispose()
    {
        locks.ForEach(held => held.Dispose());
        locks.Clear();
    }
}
