using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// Gets a leader for a range whose leader has work of its own. After a restart of all its nodes or a failover, no
/// request may come that makes a node lead the range. So its first live voter asks for that.
/// </summary>
internal sealed class RangeWaker(NodeOptions node, ReplicaHost host, LiveNodes live, IGrainFactory grains)
{
    /// <summary>Every node that does not lead the range calls this now and then.</summary>
    public void Wake(RangeDescriptor range)
    {
        if (host.FindOpen(range.Id) is { ExpectsLeader: true })
            return; // it has a leader, or the replicas elect the next one by themselves
        var up = range.Nodes.Where(name => live.Find(name) is not null).ToList();
        if (
            up.Count * 2 > range.Replicas.Length
            && up[0] == node.Name
            && !host.IsLeaving
            && live.FindCutOff(range) is null
        )
            grains.GetGrain<IKeyRangeGrain>(range.Id.Value).WakeAsync().Ignore();
    }
}
