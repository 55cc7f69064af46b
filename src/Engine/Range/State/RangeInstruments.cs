using System.Diagnostics.Metrics;
using GrainDb.Engine.Metrics;

namespace GrainDb.Engine.State;

/// <summary>Metrics of ranges. A process counts all its ranges together; a range id is never an attribute.</summary>
internal static class RangeInstruments
{
    /// <summary>How many records one write and one fsync made durable. This determines the cost of writes.</summary>
    public static readonly Histogram<long> BatchSize = ProcessMeter.Meter.CreateHistogram<long>(
        "graindb.wal.batch.size",
        "{record}",
        "Records of the write-ahead logs that one fsync has made durable.",
        advice: new() { HistogramBucketBoundaries = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024] }
    );

    /// <summary>Versions that no snapshot could read any more, removed on leaders and followers.</summary>
    public static readonly Counter<long> CollectedVersions = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.gc.versions",
        "{version}",
        "Versions removed by garbage collection."
    );

    /// <summary>The size of their keys and values.</summary>
    public static readonly Counter<long> CollectedBytes = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.gc.bytes",
        "By",
        "Bytes of keys and values removed by garbage collection."
    );

    /// <summary>Counted by the leader or coordinator.</summary>
    public static readonly Counter<long> RefusedKeys = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.idempotency.refused",
        "{request}",
        "Requests that got 429 because there was no space for their idempotency key."
    );

    /// <summary>Counted by every replica.</summary>
    public static readonly Counter<long> DroppedAnswers = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.idempotency.dropped",
        "{answer}",
        "Stored responses that were dropped to save memory, while their idempotency key is still recognized. Each "
            + "replica counts its own."
    );

    /// <summary>Counted by every replica.</summary>
    public static readonly Counter<long> ForgottenKeys = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.idempotency.forgotten",
        "{key}",
        "Idempotency keys that had no guarantee, and were forgotten for lack of memory. Each replica counts its "
            + "own. If this rises, a retried request can take effect twice."
    );
}
