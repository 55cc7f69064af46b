using System.Diagnostics.Metrics;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Replicas;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// What a node shows of its eventual replicas and hints when metrics are collected, and what it counts of their repair.
/// </summary>
internal sealed class EventualInstruments(INodes nodes, EventualHost host, NodeHints hints)
{
    private KeyValuePair<string, object?> Node => new("node", nodes.Self);

    private static readonly Counter<long> DeliveredHints = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.eventual.hints.delivered",
        "{hint}",
        "Hints that their targets took."
    );

    private static readonly Counter<long> VoidHints = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.eventual.hints.void",
        "{hint}",
        "Hints that were no longer needed, because their replica has been compared with the others since."
    );

    private static readonly Counter<long> StoredHints = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.eventual.hints.stored",
        "{hint}",
        "Hints that were stored on disk."
    );

    private static readonly Counter<long> RefusedHints = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.eventual.hints.refused",
        "{hint}",
        "Hints that were refused, because their space was full, they were too old, or the node could not "
            + "write them."
    );

    private static readonly Counter<long> Comparisons = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.eventual.repair.comparisons",
        "{comparison}",
        "Comparisons of a replica with all others that this node began, by whether they were `complete`."
    );

    private static readonly Counter<long> RepairedKeys = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.eventual.repair.keys",
        "{key}",
        "Keys that comparisons of replicas have copied, by `direction`."
    );

    private static readonly Counter<long> RepairBytes = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.eventual.repair.bytes",
        "By",
        "Bytes that comparisons of replicas have sent, by `kind`: `tree` for hashes, and `states` for keys."
    );

    private static readonly Counter<long> ForgottenKeys = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.eventual.tombstones.forgotten",
        "{key}",
        "Deleted or expired keys that were removed for good, on all replicas together, in rounds that "
            + "this node has led."
    );

    /// <summary>A hint came to a node.</summary>
    public static void CountHint(string node, bool isKept) =>
        (isKept ? StoredHints : RefusedHints).Add(1, new KeyValuePair<string, object?>("node", node));

    public void Delivered(HandoffReport report)
    {
        DeliveredHints.Add(report.Delivered, Node);
        VoidHints.Add(report.Voided, Node);
    }

    public void Compared(ExchangeReport report)
    {
        Comparisons.Add(1, Node, new("complete", report.IsComplete));
        RepairedKeys.Add(report.Fetched, Node, new("direction", "fetched"));
        RepairedKeys.Add(report.Sent, Node, new("direction", "sent"));
        RepairBytes.Add(report.TreeBytes, Node, new("kind", "tree"));
        RepairBytes.Add(report.StateBytes, Node, new("kind", "states"));
    }

    public void Forgot(int keys) => ForgottenKeys.Add(keys, Node);

    public Meter CreateMeter()
    {
        var meter = ProcessMeter.OfNode(nodes.Self);
        meter.CreateObservableGauge(
            "graindb.eventual.hints.outstanding",
            () => hints.Store?.Count ?? 0,
            "{hint}",
            "Hints that wait for their targets."
        );
        meter.CreateObservableGauge(
            "graindb.eventual.hints.bytes",
            () => hints.Store?.AllocatedBytes ?? 0,
            "By",
            "Memory of the hints that wait for their targets."
        );
        meter.CreateObservableGauge(
            "graindb.eventual.loaded",
            () => host.Open.Count(),
            "{replica}",
            "Eventual replicas in memory."
        );
        meter.CreateObservableGauge(
            "graindb.eventual.bytes",
            () => Sum(figures => figures.Bytes),
            "By",
            "Bytes of the keys and values of eventual replicas in memory."
        );
        meter.CreateObservableGauge(
            "graindb.eventual.siblings",
            () => Sum(figures => figures.Conflicted),
            "{key}",
            "Keys that have several values from concurrent writes, on replicas in memory."
        );
        meter.CreateObservableGauge(
            "graindb.eventual.tombstones",
            () => Sum(figures => figures.Mortal),
            "{key}",
            "Keys that are deleted or will expire, on replicas in memory."
        );
        meter.CreateObservableGauge(
            "graindb.eventual.conflicts.resolved",
            () => Sum(figures => figures.Conflicts),
            "{conflict}",
            "Conflicts that ended on replicas in memory."
        );
        meter.CreateObservableGauge(
            "graindb.eventual.needs_repair",
            () => Replicas.Count(replica => replica.Standing is { NeedsRepair: true } or { IsJoined: false }),
            "{replica}",
            "Replicas that do not count for reads until they are compared with all others."
        );
        meter.CreateObservableGauge(
            "graindb.eventual.agreement.age",
            () => host.OldestAgreement().TotalSeconds,
            "s",
            "The longest time for which an eventual replica in memory has not agreed with all other replicas "
                + "of its partition."
        );
        return meter;
    }

    private IEnumerable<EventualReplica> Replicas => host.Open.Select(slot => slot.Replica).OfType<EventualReplica>();

    private long Sum(Func<EventualReplicaFigures, long> figure) =>
        Replicas.Sum(replica => figure(replica.GetFigures()));
}
