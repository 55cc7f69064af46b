using System.Diagnostics.Metrics;
using GrainDb.Engine.Metrics;

namespace GrainDb.Engine.Replication;

/// <summary>
/// What replication measures. One process counts all its ranges together: a range id is never an attribute.
/// </summary>
internal static class ReplicationInstruments
{
    /// <summary>Blocks that leaders of this process sent and that were taken.</summary>
    public static readonly Counter<long> SnapshotBytesSent = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.snapshot.sent",
        "By",
        "Bytes that leaders have sent as snapshots, which are whole copies of a range."
    );

    /// <summary>Replicas whose log and state a snapshot took the place of.</summary>
    public static readonly Counter<long> SnapshotsInstalled = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.snapshot.installed",
        "{snapshot}",
        "Replicas that needed a snapshot, because their leader's log no longer had the records that they lacked. "
            + "If this rises all the time, nodes are away for longer than 30 s, or fall further behind than "
            + "RetainedLogMegabytes."
    );
}
