using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Interfaces.Nodes;

/// <summary>
/// The ring, the nodes and the ranges, as a node offers them to the API in its process. Failures are
/// <see cref="Errors.GrainDbException"/>.
/// </summary>
public interface IClusterView
{
    /// <summary>The rings.</summary>
    Task<RingView> GetRingAsync(CancellationToken cancellationToken);

    /// <summary>Finds the range and the nodes of a user's key.</summary>
    Task<KeyLocationView> LocateAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        int replicas,
        CancellationToken cancellationToken
    );

    /// <summary>Computes how a sample of <paramref name="keys"/> keys is distributed over the nodes.</summary>
    Task<RingDistributionView> GetDistributionAsync(int keys, int replicas, CancellationToken cancellationToken);

    /// <summary>Computes what a change of the ring would move. Changes nothing.</summary>
    Task<RingPlanView> PlanAsync(RingPlanRequest request, CancellationToken cancellationToken);

    /// <summary>All nodes by name.</summary>
    Task<IReadOnlyList<NodeView>> GetNodesAsync(CancellationToken cancellationToken);

    /// <summary>Ranges by id. Does not activate idle ranges.</summary>
    /// <param name="keyspace">Only ranges of this keyspace; null for all.</param>
    /// <param name="unhealthyOnly">Leave out healthy ranges.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    Task<IReadOnlyList<RangeStatus>> GetRangesAsync(
        string? keyspace,
        bool unhealthyOnly,
        CancellationToken cancellationToken
    );

    /// <summary>One range. Does not activate it.</summary>
    Task<RangeStatus> GetRangeAsync(RangeId range, CancellationToken cancellationToken);

    /// <summary>
    /// Puts a node first in a range's order of preference, and asks the leader to hand over to it. Returns before the
    /// leadership moves: the leader first answers the requests that it has accepted.
    /// </summary>
    /// <param name="range">The range.</param>
    /// <param name="node">A live node with a replica of the range.</param>
    /// <param name="cancellationToken">The caller gave up. The order may have changed already.</param>
    /// <exception cref="Errors.GrainDbException">
    /// <c>RangeNotFound</c>; <c>InvalidRequest</c>: the node has no replica of the range; <c>Unavailable</c>: it is not
    /// live, or the range cannot be reached; <c>OutcomeUnknown</c>: the range did not answer in time.
    /// </exception>
    Task TransferLeaderAsync(RangeId range, string node, CancellationToken cancellationToken);

    /// <summary>Splits a range of a strong keyspace.</summary>
    /// <param name="range">The range, which keeps the lower part.</param>
    /// <param name="key">The user's key with which the new range begins; null for the middle.</param>
    /// <param name="cancellationToken">The caller gave up. What has begun is finished.</param>
    /// <returns>The new range.</returns>
    Task<RangeDescriptor> SplitAsync(RangeId range, ReadOnlyMemory<byte>? key, CancellationToken cancellationToken);

    /// <summary>Writes a checkpoint of one range now.</summary>
    Task CheckpointAsync(RangeId range, CancellationToken cancellationToken);

    /// <summary>Opens the replicas of a few ranges on all their nodes, because an idle one hides its damage.</summary>
    /// <param name="from">The lowest id of those ranges.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    Task<ReplicaCheck> CheckReplicasAsync(RangeId from, CancellationToken cancellationToken);

    /// <summary>Lets clients write to a new database that still waits for its nodes or its copies.</summary>
    Task AllowWritesAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Collects garbage of all ranges now instead of at the next scheduled time. Returns the strong ranges that may
    /// still have versions from before their retention: those without a leader in memory, and those that had to keep
    /// such versions.
    /// </summary>
    Task<IReadOnlyList<RangeId>> CollectGarbageAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Null when this node is ready: its silo is active, its storage is healthy, and it reaches the catalog. Else
    /// why not. With <paramref name="readsSuffice"/>, a node that only serves reads because its disk or its memory
    /// is full is ready too.
    /// </summary>
    Task<string?> GetReadinessAsync(bool readsSuffice, CancellationToken cancellationToken);

    /// <summary>
    /// Null when any one node may stop now: all nodes are up, and every range has its voters, which work and keep up.
    /// Else the first thing that is missing.
    /// </summary>
    Task<string?> CheckNodeMayStopAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Null from the moment in which this node's voters first had their data. Until then it names one that other nodes
    /// must still fill.
    /// </summary>
    Task<string?> CheckCaughtUpAsync(CancellationToken cancellationToken);

    /// <summary>Completes when the node is ready for the first time.</summary>
    Task WaitUntilReadyAsync(CancellationToken cancellationToken);
}
