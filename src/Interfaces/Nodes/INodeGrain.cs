using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Nodes;

/// <summary>
/// One node, addressed by its stable name. It is only ever activated on that node: while the node is down, calls fail.
/// </summary>
[Alias("graindb.node")]
public interface INodeGrain : IGrainWithStringKey
{
    /// <summary>
    /// Creates empty replicas, all or none, and lists them durably in the node's manifest. Keeps those that exist.
    /// Nothing else creates replicas, so a replica without files is lost, not empty. The node refuses if the planner
    /// knew another data directory, if it has removed a replica with that id, or if it uses another replica of the
    /// range.
    /// </summary>
    /// <returns>Why it created nothing; null when it has all replicas.</returns>
    [Alias("create-replicas"), ResponseTimeout("00:00:30")]
    Task<Failure?> CreateReplicasAsync(ReplicaCreation creation);

    /// <summary>
    /// Reserves room on the node's disk for a copy, in place of an earlier reservation for that range. It ends when the
    /// copy is there, has not grown for a minute, or the node restarts.
    /// </summary>
    /// <returns>Why there is no room; null if it is reserved.</returns>
    [Alias("reserve-room"), ResponseTimeout("00:00:05")]
    Task<Failure?> ReserveRoomAsync(RoomRequest request);

    /// <summary>The copies that the node has refused in the last minute, and has not taken since.</summary>
    [Alias("refused-copies"), ResponseTimeout("00:00:02")]
    Task<RefusedCopy[]> GetRefusedCopiesAsync();

    /// <summary>
    /// Stops a replica and deletes its files. The node remembers its id while the range exists, so that a late request
    /// to create it does not bring it back. Another replica of the range on this node stays. A replica that has
    /// promised a higher epoch refuses, because a newer leader may want to keep it.
    /// </summary>
    /// <param name="range">The range.</param>
    /// <param name="replica">The replica's id.</param>
    /// <param name="epoch">The epoch of the leader that removes it.</param>
    /// <returns>Why the node still has it; null when it is gone.</returns>
    [Alias("remove-replica"), ResponseTimeout("00:00:30")]
    Task<Failure?> RemoveReplicaAsync(RangeId range, Guid replica, Epoch epoch);

    /// <summary>
    /// The first bootstrap node forms the catalog. It asks the other bootstrap nodes for their replicas with this
    /// call. A node offers its replica, durably, to one caller only, and only if nothing was ever written to it.
    /// </summary>
    /// <param name="former">Id of the first bootstrap node's replica.</param>
    [Alias("offer-meta-replica"), ResponseTimeout("00:00:05")]
    Task<MetaReplicaOffer> OfferMetaReplicaAsync(Guid former);

    /// <summary>The node's database, its newest descriptor of the catalog, and its clocks.</summary>
    [Alias("meta-knowledge"), ResponseTimeout("00:00:02")]
    Task<MetaKnowledge> GetMetaKnowledgeAsync();

    /// <summary>
    /// Stops the leaders of these ranges on this node, for good. After it returns, this node acknowledges no more
    /// writes to them.
    /// </summary>
    [Alias("retire-replicas"), ResponseTimeout("00:00:30")]
    Task RetireReplicasAsync(RangeId[] ranges);

    /// <summary>
    /// Makes this node's retired replicas of strong ranges take no more records and grant no more leases, so that a
    /// leader which was not retired serves nothing. Returns when the leases that they have granted are over.
    /// </summary>
    [Alias("freeze-replicas"), ResponseTimeout("00:00:05")]
    Task FreezeReplicasAsync(RangeId[] ranges);

    /// <summary>
    /// Asks the ranges that this node leads what they know of a transaction. The answer names the ranges that were
    /// asked.
    /// </summary>
    [Alias("find-transaction"), ResponseTimeout("00:00:05")]
    Task<TransactionMemories> FindTransactionAsync(TransactionId transaction);

    /// <summary>
    /// The same for a transaction whose coordinator is lost. A range that knows nothing of it durably refuses it from
    /// now on. Once all ranges have answered, and none knows it or has it prepared, it can never commit.
    /// </summary>
    [Alias("fence-transaction"), ResponseTimeout("00:00:05")]
    Task<TransactionMemories> FenceTransactionAsync(TransactionId transaction);

    /// <summary>Does one of the two only in those of these ranges that this node leads.</summary>
    [Alias("search-transaction"), ResponseTimeout("00:00:05")]
    Task<TransactionMemories> SearchTransactionAsync(TransactionId transaction, RangeId[] ranges, bool fences);

    /// <summary>Whether this node has an interactive transaction, or is committing the transaction.</summary>
    [Alias("coordinates"), ResponseTimeout("00:00:05")]
    Task<bool> CoordinatesAsync(TransactionId transaction);

    /// <summary>
    /// Heartbeats of many leaders. For a replica that is not in memory it answers <see cref="AppendOutcome.Unable"/>,
    /// and opens it.
    /// </summary>
    /// <param name="heartbeats">At most <see cref="RangeHeartbeat.MaxPerCall"/>.</param>
    /// <returns>One answer for each heartbeat, in the same order.</returns>
    [Alias("heartbeat"), ResponseTimeout("00:00:01")]
    Task<AppendAnswer[]> HeartbeatAsync(RangeHeartbeat[] heartbeats);

    /// <summary>
    /// Stores a hint for a replica of another node. If it cannot, it durably notes that the replica needs a repair.
    /// </summary>
    [Alias("store-hint"), ResponseTimeout("00:00:02")]
    Task<HintAnswer> StoreHintAsync(Hint hint);

    /// <summary>
    /// Durably refuses older hints of a partition from now on, and returns how many the node still has.
    /// </summary>
    [Alias("close-hints"), ResponseTimeout("00:00:10")]
    Task<CloseHintsAnswer> CloseHintsAsync(CloseHintsRequest request);

    /// <summary>Resolved conflicts from this node's replicas of an eventual keyspace. Opens idle replicas.</summary>
    [Alias("conflicts"), ResponseTimeout("00:00:30")]
    Task<NodeConflicts> GetConflictsAsync(ConflictQuery query);

    /// <summary>Another node is about to stop: from now on this node asks it to lead nothing.</summary>
    /// <param name="node">Its stable name.</param>
    [Alias("stopping"), ResponseTimeout("00:00:01")]
    Task NoteStoppingAsync(string node);

    /// <summary>Lists this node's replicas. Does not open idle ones.</summary>
    [Alias("report"), ResponseTimeout("00:00:05")]
    Task<NodeReport> ReportAsync();

    /// <summary>Opens this node's replicas of some ranges. Nodes before 0.7.0 lack it.</summary>
    /// <returns>Those that are not known to be sound.</returns>
    [Alias("check-replicas"), ResponseTimeout("00:00:45")]
    Task<ReplicaProblem[]> CheckReplicasAsync(RangeId[] ranges);

    /// <summary>Tells the sizes of this node's replicas. Does not open idle ones.</summary>
    [Alias("measure"), ResponseTimeout("00:00:05")]
    Task<ReplicaSize[]> MeasureAsync();

    /// <summary>Tells this node's joint commits and load since the last call. Nodes before 0.8.0 lack it.</summary>
    [Alias("commit-load"), ResponseTimeout("00:00:02")]
    Task<CommitLoad> GetCommitLoadAsync();

    /// <summary>
    /// Tells the snapshots of this node's readers of some ranges. Opens idle ones, and leaves out those without a
    /// complete snapshot.
    /// </summary>
    [Alias("survey-readers"), ResponseTimeout("00:01:00")]
    Task<ReaderSnapshots[]> SurveyReadersAsync(ReaderSurvey survey);

    /// <summary>Tells what this node knows of the writes that a forced failover would lose.</summary>
    [Alias("survey-loss"), ResponseTimeout("00:01:00")]
    Task<KnownLoss> SurveyLossAsync(LossSurvey survey);

    /// <summary>Tells what a replica has for a recovery; null if it is gone or damaged.</summary>
    [Alias("survey-remains"), ResponseTimeout("00:01:00")]
    Task<ReplicaRemains?> SurveyRemainsAsync(RemainsSurvey survey);

    /// <summary>
    /// Returns versions that another replica cannot read. Nodes before 0.4.0 lack it, and the next two.
    /// </summary>
    [Alias("read-gap"), ResponseTimeout("00:00:20")]
    Task<GapPage> ReadGapAsync(GapRequest request);

    /// <summary>
    /// Tells the damage of a replica that nothing can mend; null if it is not usable, or has not applied the record.
    /// </summary>
    [Alias("survey-damage"), ResponseTimeout("00:01:00")]
    Task<ReplicaDamage?> SurveyDamageAsync(RangeId range, Guid replica, Lsn applied);

    /// <summary>Has a range's leader log that gaps are given up.</summary>
    /// <returns>Why they may not be; null if they are.</returns>
    [Alias("give-up"), ResponseTimeout("00:00:20")]
    Task<Failure?> GiveUpAsync(RangeId range, KeyGap[] gaps);

    /// <summary>
    /// Refreshes the node's view of the catalog. After it returns, the node acts on every change that was made
    /// before the call.
    /// </summary>
    /// <exception cref="GrainDbException">The node cannot read the catalog.</exception>
    [Alias("refresh-view"), ResponseTimeout("00:00:05")]
    Task RefreshViewAsync();

    /// <summary>
    /// Returns the node's copy of the catalog if its view is newer than a version; otherwise null. For nodes of a
    /// region that is cut off.
    /// </summary>
    [Alias("copy-catalog"), ResponseTimeout("00:00:02")]
    Task<byte[]?> CopyCatalogAsync(Keys.Timestamp above);
}
