using System.Diagnostics.Metrics;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Nodes;

/// <summary>Metrics of nodes that are down, and of ranges that cannot serve or are close to that.</summary>
internal sealed class RangeAvailability(NodeOptions node, ReplicaHost host, CatalogCache catalog, HealthMonitor health)
    : NodeMeter(node)
{
    private readonly string _node = node.Name;

    /// <summary>Ranges with a voter in memory here that have no leader, or one that no quorum follows.</summary>
    public int WithoutLeader =>
        host.Open.Count(slot => LacksLeader(slot) && catalog.Find(slot.Range)?.ReaderOn(_node) is null);

    /// <summary>Ranges of the whole cluster that have no majority of replicas on live nodes.</summary>
    public int WithoutQuorum => catalog.Current?.Ranges.Count(LacksQuorum) ?? 0;

    /// <summary>
    /// Ranges of the whole cluster that still have a majority, but have a replica on a node that is down, or too few
    /// replicas. It takes no call, so a replica that is broken or behind on a live node does not count.
    /// </summary>
    public int Degraded
    {
        get
        {
            if (catalog.Current is not { } snapshot)
                return 0;
            var few = PlacementPlanner.FindFewReplicas(snapshot).ToHashSet(StringComparer.Ordinal);
            return snapshot.Ranges.Count(range =>
                !LacksQuorum(range)
                && (
                    range.Replicas.Any(replica => IsDown(replica.Node))
                    || RangeStatusBuilder.LacksReplicas(snapshot, range, few)
                )
            );
        }
    }

    /// <summary>For each member of the cluster, 1 if it is down as this node sees it, else 0.</summary>
    public IEnumerable<Measurement<double>> NodesDown() =>
        (catalog.Current?.Members ?? []).Select(row => new Measurement<double>(
            IsDown(row.Name) ? 1 : 0,
            new KeyValuePair<string, object?>("peer", row.Name)
        ));

    protected override void Observe(LivingGauges meter)
    {
        meter.Add(
            "graindb.node.down",
            NodesDown,
            "{node}",
            "1 if the node in `peer` is down, or this node cannot reach it."
        );
        meter.CreateObservableGauge(
            "graindb.range.degraded",
            () => Degraded,
            "{range}",
            "Ranges that have a majority, but have a replica on a node that is down, or have not got their "
                + "three replicas yet. Every node counts the whole cluster, so take the maximum. Replicas that are "
                + "broken or behind on a running node do not count."
        );
        meter.CreateObservableGauge(
            "graindb.range.without_leader",
            () => WithoutLeader,
            "{range}",
            "Ranges in memory on this node that have no leader, or one that no majority follows. A second or "
                + "two after a crash is normal."
        );
        meter.CreateObservableGauge(
            "graindb.range.without_quorum",
            () => WithoutQuorum,
            "{range}",
            "Ranges that have no majority of their replicas on running nodes. Every node counts the whole "
                + "cluster, so take the maximum."
        );
    }

    /// <summary>A range whose leader has announced its end is only idle: the next request elects a leader.</summary>
    private static bool LacksLeader(ReplicaSlot slot) =>
        slot.Leader is { IsStopped: false } leader
            ? !leader.HasLease
            : slot.Acceptor is { ExpectsLeader: true } follower && follower.LeaseOverFor > TimeSpan.Zero;

    /// <summary>
    /// The membership alone is not enough. When most of its voters are lost at once, it can declare none of them dead.
    /// </summary>
    private bool IsDown(string name) => health.View[name] is { IsUp: false } or { IsSilent: true };

    private bool LacksQuorum(RangeDescriptor range) =>
        range.Replicas.Count(replica => !IsDown(replica.Node)) * 2 <= range.Replicas.Length;
}
