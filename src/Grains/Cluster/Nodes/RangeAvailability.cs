using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Nodes;

/// <summary>Metrics of ranges that cannot serve.</summary>
internal sealed class RangeAvailability(NodeOptions node, ReplicaHost host, CatalogCache catalog, LiveNodes live)
    : NodeMeter(node)
{
    private readonly string _node = node.Name;

    /// <summary>Ranges with a voter in memory here that have no leader, or one that no quorum follows.</summary>
    public int WithoutLeader =>
        host.Open.Count(slot => LacksLeader(slot) && catalog.Find(slot.Range)?.ReaderOn(_node) is null);

    /// <summary>Ranges of the whole cluster that have no majority of replicas on live nodes.</summary>
    public int WithoutQuorum => catalog.Current?.Ranges.Count(LacksQuorum) ?? 0;

    protected override void Observe(LivingGauges meter)
    {
        meter.CreateObservableGauge(
            "graindb.range.without_leader",
            () => WithoutLeader,
            "{range}",
            "Ranges with a replica in memory here that have no leader, or one that no quorum follows."
        );
        meter.CreateObservableGauge(
            "graindb.range.without_quorum",
            () => WithoutQuorum,
            "{range}",
            "Ranges of the whole cluster that have no majority of replicas on live nodes, as this node sees it."
        );
    }

    /// <summary>A range whose leader has announced its end is only idle: the next request elects a leader.</summary>
    private static bool LacksLeader(ReplicaSlot slot) =>
        slot.Leader is { IsStopped: false } leader
            ? !leader.HasLease
            : slot.Acceptor is { ExpectsLeader: true } follower && follower.LeaseOverFor > TimeSpan.Zero;

    private bool LacksQuorum(RangeDescriptor range) =>
        range.Replicas.Count(replica => live.Find(replica.Node) is not null) * 2 <= range.Replicas.Length;
}
