using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Ranges;

/// <summary>
/// The operations of a range's leader. Outcome <c>NotApplied</c> promises that it has proposed nothing and never will.
/// </summary>
[Alias("graindb.key-range-operations")]
public interface IKeyRange
{
    /// <summary>
    /// Commits writes atomically; returns when they are durable on a majority of the range's replicas.
    /// </summary>
    [Alias("write")]
    ValueTask<WriteResult> WriteAsync(RangeWrite request);

    /// <summary>Reads one key; linearizable unless the request names a snapshot.</summary>
    [Alias("read")]
    ValueTask<ReadResult> ReadAsync(RangeRead request);

    /// <summary>Reads a page of the range at a snapshot.</summary>
    [Alias("scan")]
    ValueTask<ScanResult> ScanAsync(RangeScan request);

    /// <summary>Reads the retained versions of one key.</summary>
    [Alias("history")]
    ValueTask<HistoryResult> HistoryAsync(RangeHistory request);

    /// <summary>
    /// Returns the versions committed after a timestamp, in order, and up to which timestamp they are complete. Without
    /// new versions it waits for one. Fails with <c>CursorCompacted</c> if the timestamp is below the GC threshold,
    /// <c>InvalidRequest</c> if it is in the future, and <c>Overloaded</c> if too many callers wait already.
    /// </summary>
    /// <param name="request">Which changes.</param>
    /// <param name="cancellationToken">The caller no longer waits for the answer.</param>
    [Alias("changes")]
    ValueTask<RangeChangesResult> ChangesAsync(RangeChanges request, CancellationToken cancellationToken);

    /// <summary>
    /// Reads a page of versions for a backup. It waits for undecided transactions, as a scan at the same snapshot does.
    /// </summary>
    [Alias("export")]
    ValueTask<ExportPage> ExportAsync(RangeExport request);

    /// <summary>
    /// Adds versions of a backup to a range that clients cannot reach yet; returns when they are durable. Idempotent.
    /// </summary>
    /// <returns>Null on success.</returns>
    [Alias("import")]
    ValueTask<Failure?> ImportAsync(RangeImport request);

    /// <summary>Adds entries to an index that is being built; returns when they are durable. Idempotent.</summary>
    /// <returns>Null on success; <c>SnapshotTooOld</c> if garbage was collected up to their timestamp.</returns>
    [Alias("add-entries")]
    ValueTask<Failure?> AddEntriesAsync(RangeEntries request);

    /// <summary>Prepares a part of a transaction. Idempotent by transaction.</summary>
    [Alias("prepare")]
    ValueTask<PrepareResult> PrepareAsync(RangePrepare request);

    /// <summary>
    /// Commits a transaction that touches no other range, or one that is prepared in all other ranges. Idempotent by
    /// transaction. With an idempotency key and no writes, it only looks that key up.
    /// </summary>
    [Alias("commit")]
    ValueTask<RangeCommitResult> CommitAsync(RangeCommit request);

    /// <summary>
    /// Returns the decision of this range, the anchor, on a transaction. On request it aborts an undecided one.
    /// Idempotent.
    /// </summary>
    [Alias("decide")]
    ValueTask<RangeDecision> DecideAsync(RangeDecide request);

    /// <summary>
    /// Runs a one-request transaction that touches no other range. Idempotent by transaction if it writes.
    /// </summary>
    [Alias("transact")]
    ValueTask<TransactResult> TransactAsync(RangeTransact request);

    /// <summary>
    /// Carries out decisions; returns when they are durable. Idempotent. Ignores transactions that are not prepared
    /// here.
    /// </summary>
    /// <returns>Null on success.</returns>
    [Alias("resolve")]
    ValueTask<Failure?> ResolveAsync(Resolution[] resolutions);

    /// <summary>
    /// Closes the range before its keyspace is deleted. From then on it neither prepares nor commits transactions. It
    /// waits for some seconds until other ranges have carried out its earlier decisions. Durable, idempotent, and
    /// final.
    /// </summary>
    /// <returns>Why the range cannot be deleted yet; null when it can.</returns>
    [Alias("close")]
    ValueTask<Failure?> CloseAsync();

    /// <summary>
    /// Returns as its outcome the last commit of a transaction that the range has decided and still remembers; zero for
    /// none. For a closed range, no later one can come.
    /// </summary>
    [Alias("last-commit")]
    ValueTask<RangeDecision> FindLastCommitAsync();

    /// <summary>Waits for a claim in the leader's queue, or releases one. The keys may lie in any range.</summary>
    [Alias("claim")]
    ValueTask<ClaimResult> ClaimAsync(RangeClaim request);

    /// <summary>Asks the indexer that runs at the leader of an index's first range.</summary>
    [Alias("catch-up")]
    ValueTask<IndexProgress> CatchUpAsync(IndexCatchUp request);

    /// <summary>
    /// Checks that keys and intervals did not change. Null if so, else a
    /// <see cref="Errors.ErrorCode.TransactionConflict"/> with the changed keys.
    /// </summary>
    [Alias("refresh")]
    ValueTask<Failure?> RefreshAsync(RangeRefresh request);
}

/// <summary>Forwards calls to the leader of a key range. Addressed by the <see cref="RangeId"/>.</summary>
[Alias("graindb.key-range")]
public interface IKeyRangeGrain : IGrainWithIntegerKey, IKeyRange
{
    /// <summary>
    /// Moves the leadership to a node, after accepted requests. Returns when the move has begun, or the node leads
    /// already.
    /// </summary>
    /// <param name="node">A live node with a replica of the range.</param>
    [Alias("transfer-leader")]
    Task TransferLeaderAsync(string node);

    /// <summary>Writes a checkpoint now and returns the LSN up to which the log can be truncated.</summary>
    [Alias("checkpoint")]
    Task<Replicas.Lsn> CheckpointAsync();

    /// <summary>
    /// Raises the GC threshold to now minus the keyspace's retention, and removes the garbage from memory and
    /// files. Returns the current threshold.
    /// </summary>
    [Alias("collect")]
    Task<Timestamp> CollectGarbageAsync();
}
