using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// The requests of a coordinator to ranges. Each call finds the leader, fills in the range's generation, and tries
/// again within its time if certainly nothing was proposed. Expected failures are results, including timeouts: a read
/// is then not applied, and any other request that was sent has an unknown outcome. Failures name routing keys.
/// </summary>
internal interface ITransactionRanges
{
    /// <summary>
    /// Finds a keyspace. If this node does not know it, its view is refreshed first. Null if it does not exist.
    /// </summary>
    /// <exception cref="GrainDbException">It is impossible to determine now whether the keyspace exists.</exception>
    ValueTask<IKeyspaceRoutes?> FindKeyspaceAsync(
        string keyspace,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Reads a routing key.</summary>
    ValueTask<ReadResult> ReadAsync(
        string keyspace,
        RangeRead request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Reads a page from the first range of an interval, in scan order. <see cref="ScanResult.ResumeKey"/> is null only
    /// at the end of the whole interval. At the end of a range it is the beginning of the next one.
    /// </summary>
    ValueTask<ScanResult> ScanAsync(
        string keyspace,
        RangeScan request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>See <see cref="IKeyRange.RefreshAsync"/>.</summary>
    ValueTask<Failure?> RefreshAsync(
        RangeId range,
        RangeRefresh request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>See <see cref="IKeyRange.CommitAsync"/>.</summary>
    ValueTask<RangeCommitResult> CommitAsync(RangeId range, RangeCommit request, TimeSpan timeout);

    /// <summary>
    /// See <see cref="IKeyRange.DecideAsync"/>. A range that was deleted with its keyspace has settled all of its
    /// commits, so for any other transaction its decision is an abort.
    /// </summary>
    ValueTask<RangeDecision> DecideAsync(RangeId range, RangeDecide request, TimeSpan timeout);

    /// <summary>See <see cref="IKeyRange.PrepareAsync"/>.</summary>
    ValueTask<PrepareResult> PrepareAsync(RangeId range, RangePrepare request, TimeSpan timeout);
}
