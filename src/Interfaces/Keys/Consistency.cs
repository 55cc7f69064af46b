using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Keys;

/// <summary>What a read of a strong keyspace must see.</summary>
public enum ReadLevel : byte
{
    /// <summary>Every write that was acknowledged before the read began. Only the leader serves it.</summary>
    Linearizable,

    /// <summary>Everything that the caller's session has read or written.</summary>
    Session,

    /// <summary>A state that is at most as old as a bound.</summary>
    Bounded,

    /// <summary>Any state that was once committed; never a part of a commit.</summary>
    Eventual,
}

/// <summary>The consistency of a read.</summary>
/// <param name="Level">The level.</param>
/// <param name="MaxStaleness">
/// <see cref="ReadLevel.Bounded"/>: how old the state may be. Zero: only the leader can serve it.
/// </param>
/// <param name="Seen">
/// <see cref="ReadLevel.Session"/>: the newest timestamp of the session; zero for a new session.
/// </param>
/// <param name="LocalOnly">
/// Whether the read fails where the local replica cannot serve it, instead of going to the leader
/// (<c>fallback=none</c>).
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.read-consistency")]
public readonly record struct ReadConsistency(
    [property: Id(0)] ReadLevel Level,
    [property: Id(1)] TimeSpan MaxStaleness,
    [property: Id(2)] Timestamp Seen,
    [property: Id(3)] bool LocalOnly
)
{
    /// <summary>The default.</summary>
    public static readonly ReadConsistency Linearizable;
}

/// <summary>How many replicas must store a write durably before the leader answers it.</summary>
public enum WriteLevel : byte
{
    /// <summary>A majority of the voters.</summary>
    Quorum,

    /// <summary>
    /// Every voter. If the deadline comes first, the write still succeeds, because a majority has it. The answer then
    /// names the replicas that have it.
    /// </summary>
    All,

    /// <summary>
    /// A majority of the voters, and a voter or reader in each of <see cref="WriteOptions.Regions"/> regions. The
    /// deadline ends it as it ends <see cref="All"/>.
    /// </summary>
    Regions,
}

/// <summary>Options of a write.</summary>
/// <param name="Level">How many replicas must store it durably before the leader answers.</param>
/// <param name="Idempotency">Lets a repeated request take effect once; null for none.</param>
public readonly record struct WriteOptions(WriteLevel Level, IdempotencyStamp? Idempotency)
{
    /// <summary>With <see cref="WriteLevel.Regions"/>: how many regions must store it, the home included.</summary>
    public int Regions { get; init; }

    /// <summary>Like <see cref="IdempotencyStamp.NotAfter"/>, also for a write without an idempotency key.</summary>
    public Timestamp NotAfter { get; init; }
}

/// <summary>The reply of one replica to a request.</summary>
public enum ReplicaReply : byte
{
    /// <summary>It stored the write, or answered the read.</summary>
    Ok,

    /// <summary>It did not answer in time.</summary>
    Timeout,

    /// <summary>It answered with an error.</summary>
    Error,
}

/// <summary>One replica's part in a request.</summary>
/// <param name="Node">Its node.</param>
/// <param name="Reply">Its reply.</param>
/// <param name="Lsn">Last record of the range's log that it is known to store; zero when not known.</param>
[GenerateSerializer, Immutable, Alias("graindb.replica-vote")]
public sealed record ReplicaVote(
    [property: Id(0)] string Node,
    [property: Id(1)] ReplicaReply Reply,
    [property: Id(2)] Replicas.Lsn Lsn
);
