using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Interfaces.Ranges;

/// <summary>The status of one replica, from its node.</summary>
/// <param name="Node">The node's stable name.</param>
/// <param name="Role">Leader or follower.</param>
/// <param name="State">Its condition.</param>
/// <param name="Lsn">Last durable position of its log; zero when idle.</param>
/// <param name="Lag">Number of records that it lacks compared with the leader.</param>
/// <param name="Detail">What is wrong, with file and offset; null when nothing is.</param>
[GenerateSerializer, Immutable, Alias("graindb.replica-status")]
public sealed record ReplicaStatus(
    [property: Id(0)] string Node,
    [property: Id(1)] ReplicaRole Role,
    [property: Id(2)] ReplicaState State,
    [property: Id(3)] Lsn Lsn,
    [property: Id(4)] long Lag,
    [property: Id(5)] string? Detail
)
{
    /// <summary>Its id; null when it is not known.</summary>
    [Id(6)]
    public Guid? Id { get; init; }

    /// <summary>Last record that it has applied; zero when idle.</summary>
    [Id(7)]
    public Lsn Applied { get; init; }

    /// <summary>Set for replicas of eventual partitions that are in memory; else null.</summary>
    [Id(8)]
    public EventualReplicaReport? Eventual { get; init; }
}

/// <summary>The status of one range, from its leader and its replicas' nodes.</summary>
[GenerateSerializer, Immutable, Alias("graindb.range-status")]
public sealed record RangeStatus
{
    /// <summary>The range's descriptor.</summary>
    [Id(0)]
    public required RangeDescriptor Descriptor { get; init; }

    /// <summary>The node that leads; null when none does.</summary>
    [Id(1)]
    public string? Leader { get; init; }

    /// <summary>The leader's epoch.</summary>
    [Id(2)]
    public Epoch Epoch { get; init; }

    /// <summary>Every replica.</summary>
    [Id(3)]
    public IReadOnlyList<ReplicaStatus> Replicas { get; init; } = [];

    /// <summary>Keys with at least one retained version; -1 when the range is not in memory.</summary>
    [Id(4)]
    public long Keys { get; init; } = -1;

    /// <summary>Bytes of keys and values of all retained versions; -1 when the range is not in memory.</summary>
    [Id(5)]
    public long Bytes { get; init; } = -1;

    /// <summary>Requests per second, as a decaying average.</summary>
    [Id(6)]
    public double Rate { get; init; }

    /// <summary>No snapshot below it is readable.</summary>
    [Id(7)]
    public Timestamp GcThreshold { get; init; }

    /// <summary>
    /// The voters by the leader's log, else by the log of the replica with the highest epoch; null when not known.
    /// </summary>
    [Id(8)]
    public RangeConfiguration? Configuration { get; init; }

    /// <summary>
    /// The family of its keyspace. Partitions of eventual keyspaces have no leader, epoch, GC threshold or voters.
    /// </summary>
    [Id(9)]
    public Keyspaces.KeyspaceFamily Family { get; init; }

    /// <summary>The user's key with the most requests; null when there were few.</summary>
    [Id(10)]
    public byte[]? HotKey { get; init; }

    /// <summary>The part of all requests that <see cref="HotKey"/> has.</summary>
    [Id(11)]
    public double HotKeyShare { get; init; }

    /// <summary>
    /// In a list of ranges: whether its keyspace asks for fewer than three replicas, though there are three nodes.
    /// </summary>
    [Id(12)]
    public bool HasFewReplicas { get; init; }

    /// <summary>
    /// Whether it has fewer than three replicas, though its region has the nodes and its keyspace does not ask for so
    /// few. The ranges of a new database begin so.
    /// </summary>
    [Id(13)]
    public bool LacksReplicas { get; init; }

    /// <summary>The regions in which its rule names a reader, and which have no complete copy; null for none.</summary>
    [Id(14)]
    public string[]? LacksReadersIn { get; init; }

    /// <summary>Why its split or a new replica must wait for room on a disk; null if nothing does.</summary>
    [Id(15)]
    public string? WaitingFor { get; init; }

    /// <summary>The other ranges of its group, which one node should lead; null if it is in none.</summary>
    [Id(16)]
    public RangeId[]? ColocatedWith { get; init; }

    /// <summary>Why another node than its primary leads; null if the primary does, or no node.</summary>
    [Id(17)]
    public string? LeaderReason { get; init; }

    /// <summary>
    /// The oldest transactions that have been prepared for more than a second; null if there are none.
    /// </summary>
    [Id(20)]
    public UndecidedTransaction[]? Undecided { get; init; }
}
