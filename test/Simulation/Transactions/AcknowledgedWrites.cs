using GrainDb.Histories;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Transactions;

/// <summary>The versions of which clients were told, with or without a transaction.</summary>
internal sealed class AcknowledgedWrites(SimulatedCluster cluster)
{
    private readonly ILookup<string, (long Returned, Timestamp Version)> _writes = cluster
        .Data.History.Snapshot()
        .Where(operation =>
            operation is { Outcome: OperationOutcome.Ok, Kind: not OperationKind.Read }
            && (operation.Kind == OperationKind.Put || operation.Existed == true)
        )
        .Select(operation => (operation.Key, operation.Returned, operation.Version))
        .Concat(
            cluster
                .Data.Recorder.Finished.Where(finished => finished.Transaction.Outcome == OperationOutcome.Ok)
                .SelectMany(finished =>
                    finished.Written.Select(key =>
                        (Key: key, finished.Transaction.Returned, Version: finished.Transaction.CommitTimestamp)
                    )
                )
        )
        .ToLookup(write => write.Key, write => (write.Returned, write.Version));

    /// <summary>The newest version of a key that was acknowledged before a moment; zero if none was.</summary>
    public Timestamp NewestBefore(string key, long moment) =>
        _writes[key].Where(write => write.Returned < moment).Select(write => write.Version).DefaultIfEmpty().Max();
}
