using System.Diagnostics.Metrics;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Feeds;
using GrainDb.Engine.Maintenance;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Grains.Clocks;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Maintenance;

/// <summary>Metrics of a node's replicas, clock and change feeds.</summary>
internal sealed class NodeInstruments(
    NodeOptions node,
    ReplicaHost host,
    NodeReplicas replicas,
    HybridLogicalClock clock,
    ClockWatch clocks,
    ChangeFeed feeds,
    DatabaseTime time
) : NodeMeter(node)
{
    protected override void Observe(LivingGauges meter)
    {
        meter.CreateObservableGauge(
            "graindb.range.unavailable",
            () =>
                replicas
                    .Report()
                    .Replicas.Count(replica => replica.State is ReplicaState.Broken or ReplicaState.ReadOnly),
            "{range}",
            "Replicas of this node that are broken or read-only."
        );
        meter.CreateObservableGauge("graindb.range.loaded", () => host.Open.Count(), "{range}", "Replicas in memory.");
        meter.CreateObservableGauge(
            "graindb.replica.lag",
            LargestLag,
            "{record}",
            "How many log records the slowest replica lacks, among the ranges that this node leads. Readers "
                + "are left out."
        );
        meter.Add(
            "graindb.range.hot_key",
            HotKeys,
            "1",
            "The fraction of a range's requests that go to one key, if that is most of them. GET "
                + "/v1/ranges/{id} names the key, unless the requests are scans from the range's start."
        );
        meter.CreateObservableGauge(
            "graindb.mvcc.allocated",
            () => host.Open.Sum(slot => slot.Replica?.GetFigures().AllocatedBytes ?? 0),
            "By",
            "Memory for the versions of keys and for idempotency keys, in strong keyspaces."
        );
        meter.CreateObservableGauge(
            "graindb.gc.threshold.age",
            () => OldestThresholdAge().TotalSeconds,
            "s",
            "Age of the oldest versions that ranges in memory keep. It is about the longest retention of a "
                + "keyspace, and an open change feed may add 15 minutes."
        );
        meter.CreateObservableGauge(
            "graindb.txn.undecided",
            () => host.Open.Sum(slot => slot.Leader?.Decisions.Undecided ?? 0),
            "{transaction}",
            "Prepared transactions that wait for their outcome in ranges that this node leads. A transaction "
                + "counts once for each range."
        );
        meter.CreateObservableGauge(
            "graindb.txn.unsettled",
            () => host.Open.Sum(slot => slot.Leader?.Decisions.Unsettled ?? 0),
            "{transaction}",
            "Commits that ranges of this node have decided, and that the other ranges of their transactions "
                + "have not all confirmed."
        );
        meter.CreateObservableGauge(
            "graindb.idempotency.size",
            () => FullestIdempotency().Bytes,
            "By",
            "Memory of the idempotency keys of the fullest replica on this node. Near IdempotencyMegabytes, "
                + "requests with new idempotency keys get 429."
        );
        meter.CreateObservableGauge(
            "graindb.idempotency.age",
            () =>
                FullestIdempotency().Oldest is { IsZero: false } oldest
                    ? (clock.Last.ToTime() - oldest.ToTime()).TotalSeconds
                    : 0,
            "s",
            "Age of the oldest idempotency key of the fullest replica on this node, and so how far back it "
                + "recognizes a retried request."
        );
        meter.CreateObservableGauge(
            "graindb.watch.streams",
            () => feeds.Open,
            "{stream}",
            "Open change feeds on this node."
        );
        meter.CreateObservableGauge(
            "graindb.range.watchers",
            () => host.Open.Sum(slot => slot.Leader?.Changes.Watchers ?? 0),
            "{call}",
            "Calls that wait for changes in ranges that this node leads."
        );
        meter.CreateObservableCounter(
            "graindb.clock.refused",
            () => clock.RefusedCount,
            "{timestamp}",
            "Timestamps refused because they were too far in the future."
        );
        meter.Add(
            "graindb.clock.offset",
            () =>
                clocks.Verdict.Offsets.Select(offset => new Measurement<double>(
                    offset.Ahead.TotalSeconds,
                    new KeyValuePair<string, object?>("peer", offset.Node)
                )),
            "s",
            "How far the wall clock of the node in `peer` is ahead of the median of all, as this node measured it."
        );
        meter.CreateObservableGauge(
            "graindb.clock.lead",
            () => clock.Lead.TotalSeconds,
            "s",
            "How far timestamps are ahead of the nodes' wall clocks."
        );
    }

    private IEnumerable<Measurement<double>> HotKeys() =>
        host
            .Open.Where(slot => slot.Leader is { IsStopped: false, Heat.Share: >= DueSplits.MostOfOneKey })
            .Select(slot => new Measurement<double>(
                slot.Leader?.Heat?.Share ?? 0,
                new KeyValuePair<string, object?>("range", slot.Range.Value)
            ))
            .DefaultIfEmpty(new Measurement<double>(0)); // without it, the metric would appear with the first hot key

    private IdempotencyFigures FullestIdempotency() =>
        replicas
            .Open.Select(slot =>
                slot.Logged switch
                {
                    RangeReplica strong => strong.GetFigures().Idempotency,
                    EventualReplica eventual => eventual.GetFigures().Idempotency,
                    _ => default,
                }
            )
            .DefaultIfEmpty()
            .MaxBy(figures => figures.Bytes);

    private long LargestLag() =>
        host
            .Open.Select(slot => slot.Leader is { IsStopped: false, HasLease: true } leader ? LagOf(leader) : 0)
            .DefaultIfEmpty()
            .Max();

    private static long LagOf(RangeLeader leader)
    {
        var last = (long)leader.Replica.GetFigures().LastLsn.Value;
        return leader
            .Peers.Where(peer => !leader.Readers.Contains(peer.Replica))
            .Select(peer => Math.Max(0, last - (long)peer.Match.Value))
            .DefaultIfEmpty()
            .Max();
    }

    private TimeSpan OldestThresholdAge()
    {
        var thresholds = replicas
            .Report()
            .Replicas.Where(replica => !replica.GcThreshold.IsZero)
            .Select(replica => replica.GcThreshold.ToTime())
            .ToList();
        return thresholds.Count == 0 ? TimeSpan.Zero : time.GetUtcNow() - thresholds.Min();
    }
}
