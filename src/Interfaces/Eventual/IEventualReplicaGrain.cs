namespace GrainDb.Interfaces.Eventual;

/// <summary>
/// One replica of an eventual partition, addressed by <c>range@node</c>. It is only ever activated on that node: while
/// the node is down, calls fail. A call that times out may have taken effect. Every call but
/// <see cref="CoordinateAsync(CoordinateWrite)"/> can be repeated.
/// </summary>
[Alias("graindb.eventual-replica-grain")]
public interface IEventualReplicaGrain : IGrainWithStringKey
{
    /// <summary>Coordinates a write.</summary>
    [Alias("coordinate-write"), ResponseTimeout("00:01:00")]
    Task<EventualWriteResult> CoordinateAsync(CoordinateWrite request);

    /// <summary>Coordinates a read.</summary>
    [Alias("coordinate-read"), ResponseTimeout("00:01:00")]
    Task<EventualReadResult> CoordinateAsync(CoordinateRead request);

    /// <summary>Merges states. The replica stores the result durably before it answers.</summary>
    [Alias("merge"), ResponseTimeout("00:00:02")]
    Task<MergeAnswer> MergeAsync(MergeRequest request);

    /// <summary>Returns the state of a key.</summary>
    [Alias("state"), ResponseTimeout("00:00:02")]
    Task<StateAnswer> ReadAsync(StateRequest request);

    /// <summary>Begins to compare two replicas.</summary>
    [Alias("open-exchange"), ResponseTimeout("00:00:10")]
    Task<ExchangeAnswer> OpenExchangeAsync(ExchangeRequest request);

    /// <summary>Returns the children of nodes of the hash tree.</summary>
    [Alias("tree"), ResponseTimeout("00:00:05")]
    Task<TreeAnswer> GetTreeAsync(TreeRequest request);

    /// <summary>Returns a page of the keys of a leaf of the hash tree.</summary>
    [Alias("leaf"), ResponseTimeout("00:00:05")]
    Task<LeafAnswer> GetLeafAsync(LeafRequest request);

    /// <summary>Returns the states of keys.</summary>
    [Alias("states"), ResponseTimeout("00:00:05")]
    Task<StatesAnswer> GetStatesAsync(StatesRequest request);

    /// <summary>Returns a page of all states, for a backup.</summary>
    [Alias("export"), ResponseTimeout("00:00:05")]
    Task<StatesPage> ExportAsync(StatesExport request);

    /// <summary>
    /// Carries out a step of a garbage collection round. The replica stores it durably before it answers.
    /// </summary>
    [Alias("step"), ResponseTimeout("00:00:10")]
    Task<RoundAnswer> StepAsync(RoundRequest request);

    /// <summary>Returns the result of a write with an idempotency key.</summary>
    [Alias("find-request"), ResponseTimeout("00:00:02")]
    Task<RequestAnswer> FindRequestAsync(RequestQuery query);

    /// <summary>
    /// Nodes of 0.7.0 call this when they have lost hints for the replica, and repeat it until they get true. It only
    /// schedules a comparison, and always returns true.
    /// </summary>
    /// <param name="replica">Incarnation of the intended replica.</param>
    [Alias("mark-for-repair"), ResponseTimeout("00:00:05")]
    Task<bool> MarkForRepairAsync(Guid replica);

    /// <summary>
    /// Durably removes the recorded conflicts of a key that a write won. Returns whether there were any; null if the
    /// replica cannot write.
    /// </summary>
    /// <param name="key">The user's key.</param>
    /// <param name="winner">The write that won.</param>
    [Alias("dismiss"), ResponseTimeout("00:00:10")]
    Task<bool?> DismissAsync(ReadOnlyMemory<byte> key, Dot winner);

    /// <summary>
    /// Schedules a comparison of the replica with all others. Returns false if this node has no replica of the
    /// partition.
    /// </summary>
    [Alias("compare"), ResponseTimeout("00:00:05")]
    Task<bool> CompareAsync();

    /// <summary>Writes a checkpoint if something changed since the last one.</summary>
    [Alias("checkpoint"), ResponseTimeout("00:01:00")]
    Task CheckpointAsync();
}
