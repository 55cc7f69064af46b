using System.Diagnostics.Metrics;
using GrainDb.Engine.Metrics;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Transactions;

/// <summary>What transactions measure.</summary>
internal static class TransactionInstruments
{
    /// <summary>From the commit, or the one request, to its answer.</summary>
    public static readonly Histogram<double> Duration = ProcessMeter.Meter.CreateHistogram<double>(
        "graindb.txn.duration",
        "s",
        "Time from the request to commit to its response, by `outcome`.",
        advice: new()
        {
            HistogramBucketBoundaries =
            [
                0.0005,
                0.001,
                0.0025,
                0.005,
                0.01,
                0.025,
                0.05,
                0.1,
                0.25,
                0.5,
                1,
                2.5,
                5,
                10,
                30,
            ],
        }
    );

    public static readonly Counter<long> Conflicts = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.txn.conflicts",
        "{transaction}",
        "Transactions that ended with a conflict, by `reason`."
    );

    public static readonly Counter<long> Claims = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.txn.claims",
        "{claim}",
        "Places in the queue for a busy key that this node's transactions have taken, by `keyspace`, and by how "
            + "they ended in `end`."
    );

    public static readonly Histogram<double> ClaimWait = ProcessMeter.Meter.CreateHistogram<double>(
        "graindb.txn.claim_wait",
        "s",
        "How long a claim waited, by `keyspace`. Claims that found their keys free are not counted.",
        advice: new() { HistogramBucketBoundaries = [0.005, 0.025, 0.1, 0.25, 0.5, 1, 2] }
    );

    /// <param name="ofKeyspace">The keyspace of the claim's queue.</param>
    /// <param name="how">How the claim ended.</param>
    /// <param name="waited">How long it waited for other claims; null if none was in its way.</param>
    public static void ClaimEnded(string ofKeyspace, ClaimEnd how, TimeSpan? waited)
    {
        var keyspace = new KeyValuePair<string, object?>("keyspace", ofKeyspace);
        var end = how switch
        {
            ClaimEnd.Released => "released",
            ClaimEnd.Abandoned => "abandoned",
            ClaimEnd.Lapsed => "lapsed",
            _ => "denied",
        };
        Claims.Add(1, keyspace, new("end", end));
        if (waited is { } time)
            ClaimWait.Record(time.TotalSeconds, keyspace);
    }

    /// <param name="elapsed">How long it took.</param>
    /// <param name="failure">Why it did not commit; null when it did.</param>
    public static void Answered(TimeSpan elapsed, Failure? failure)
    {
        var outcome = failure switch
        {
            null => "committed",
            { Outcome: Outcome.Unknown } => "unknown",
            { Code: ErrorCode.TransactionConflict } => "conflict",
            _ => "aborted",
        };
        Duration.Record(elapsed.TotalSeconds, new KeyValuePair<string, object?>("outcome", outcome));
        if (failure is { Code: ErrorCode.TransactionConflict })
            Conflicts.Add(1, new KeyValuePair<string, object?>("reason", NameOf(failure.Conflict)));
    }

    private static string NameOf(ConflictReason reason) =>
        reason switch
        {
            ConflictReason.Changed => "changed",
            ConflictReason.Undecided => "undecided",
            ConflictReason.Condition => "condition",
            ConflictReason.Snapshot => "snapshot",
            ConflictReason.Aborted => "aborted",
            ConflictReason.Split => "split",
            _ => "other",
        };
}
