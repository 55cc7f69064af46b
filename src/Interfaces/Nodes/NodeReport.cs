using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Interfaces.Nodes;

/// <summary>The state of one replica, from its node.</summary>
[GenerateSerializer, Immutable, Alias("graindb.replica-report")]
public sealed record ReplicaReport
{
    /// <summary>The range.</summary>
    [Id(0)]
    public required RangeId Range { get; init; }

    /// <summary>Its condition.</summary>
    [Id(1)]
    public ReplicaState State { get; init; }

    /// <summary>Leader when this node leads the range.</summary>
    [Id(2)]
    public ReplicaRole Role { get; init; }

    /// <summary>The leader's epoch if this node leads, else the promised epoch; zero when idle.</summary>
    [Id(3)]
    public Epoch Epoch { get; init; }

    /// <summary>Last durable record; zero when idle.</summary>
    [Id(4)]
    public Lsn Lsn { get; init; }

    /// <summary>What is wrong, with file and offset; null without a problem.</summary>
    [Id(5)]
    public string? Detail { get; init; }

    /// <summary>Keys with a retained version; -1 when idle.</summary>
    [Id(6)]
    public long Keys { get; init; } = -1;

    /// <summary>Bytes of keys and values of all retained versions; -1 when idle.</summary>
    [Id(7)]
    public long Bytes { get; init; } = -1;

    /// <summary>Requests per second, as a decaying average.</summary>
    [Id(8)]
    public double Rate { get; init; }

    /// <summary>No snapshot below it is readable.</summary>
    [Id(9)]
    public Timestamp GcThreshold { get; init; }

    /// <summary>The replica's id.</summary>
    [Id(10)]
    public required Guid Replica { get; init; }

    /// <summary>Last record that it has applied; zero when idle.</summary>
    [Id(11)]
    public Lsn Applied { get; init; }

    /// <summary>The voters by this replica's log; null when idle, or when the log does not have them.</summary>
    [Id(12)]
    public RangeConfiguration? Configuration { get; init; }

    /// <summary>Set for replicas of eventual partitions that are in memory; else null.</summary>
    [Id(13)]
    public EventualReplicaReport? Eventual { get; init; }

    /// <summary>From the leader: the user's key with the most requests; null when there were few.</summary>
    [Id(14)]
    public byte[]? HotKey { get; init; }

    /// <summary>The part of all requests that <see cref="HotKey"/> has.</summary>
    [Id(15)]
    public double HotKeyShare { get; init; }

    /// <summary>The newest snapshot that the replica can serve; zero if it has none, or is not in memory.</summary>
    [Id(16)]
    public Timestamp Snapshot { get; init; }

    /// <summary>From the leader: see <see cref="RangeStatus.Undecided"/>.</summary>
    [Id(20)]
    public UndecidedTransaction[]? Undecided { get; init; }

    /// <summary>Whether it has no files yet, because nobody has used it; false from 0.5.0 and earlier.</summary>
    [Id(21)]
    public bool IsUnopened { get; init; }

    /// <summary>
    /// Whether it belongs to a new range and still waits for its first state. It has no vote, but has lost nothing.
    /// False while its files are closed, and from nodes of 0.7.0.
    /// </summary>
    [Id(22)]
    public bool IsUnfilled { get; init; }

    /// <summary>
    /// From the leader: the replicas that answer and keep up. Null from all others.
    /// </summary>
    [Id(30)]
    public Guid[]? CurrentFollowers { get; init; }

    /// <summary>
    /// The replicas that are <see cref="ReplicaState.Behind"/>: from the leader, or from the last one while the range
    /// has none. Null from all others.
    /// </summary>
    [Id(31)]
    public Guid[]? FollowersBehind { get; init; }

    /// <summary>
    /// Whether an eventual replica has damaged files. If it is <see cref="ReplicaState.Broken"/> it can read nothing,
    /// and otherwise all but some blocks of its runs.
    /// </summary>
    [Id(50)]
    public bool IsDamagedPartition { get; init; }

    /// <summary>
    /// The version of the configuration under which an eventual replica last finished a comparison with all others.
    /// Null if it has finished none since its node started, and from nodes of 0.5.0.
    /// </summary>
    [Id(51)]
    public long? ComparedUnder { get; init; }
}

/// <summary>The replicas of a node.</summary>
/// <param name="Incarnation">GUID of the node's data directory.</param>
/// <param name="Replicas">Every replica in its manifest.</param>
[GenerateSerializer, Immutable, Alias("graindb.node-report")]
public sealed record NodeReport([property: Id(0)] string Incarnation, [property: Id(1)] ReplicaReport[] Replicas)
{
    /// <summary>The version of the node's program; null from 0.2.0 and earlier.</summary>
    [Id(10)]
    public string? Version { get; init; }

    /// <summary>See <see cref="NodeView.MemoryFull"/>.</summary>
    [Id(20)]
    public string? MemoryFull { get; init; }

    /// <summary>See <see cref="NodeView.Storage"/>.</summary>
    [Id(21)]
    public StorageFigures? Storage { get; init; }

    /// <summary>Whether the disk of its data directory counts as full; false from 0.5.0 and earlier.</summary>
    [Id(22)]
    public bool IsDiskFull { get; init; }

    /// <summary>See <see cref="NodeView.Load"/>.</summary>
    [Id(23)]
    public LoadFigures? Load { get; init; }
}

/// <summary>How large a replica is.</summary>
/// <param name="Replica">The replica's id.</param>
/// <param name="Keys">Keys with a retained version; null while the replica is not in memory.</param>
/// <param name="Bytes">About how many bytes a new replica needs of it.</param>
[GenerateSerializer, Immutable, Alias("graindb.replica-size")]
public sealed record ReplicaSize(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] long? Keys,
    [property: Id(2)] long Bytes
);
