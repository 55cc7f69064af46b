using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Simulation.Hosting;

/// <summary>A request to the leader of a range.</summary>
/// <param name="Range">The range.</param>
/// <param name="Content">The request.</param>
internal sealed record RangeMessage(RangeId Range, object Content)
{
    /// <summary>The network may repeat what is idempotent: the steps of a commit, and the entries of a build.</summary>
    public bool MayRepeat =>
        Content
            is RangePrepare
                or RangeDecide
                or RangeClaim
                or RangeEntries
                or Resolution[]
                or RangeCommit { Others.Length: > 0 };
}

/// <summary>A scan of any replica of a range.</summary>
internal sealed record ReplicaScan(RangeId Range, RangeScan Scan)
{
    public override string ToString() => "scan a replica";
}
