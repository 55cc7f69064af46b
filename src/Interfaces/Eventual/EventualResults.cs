using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Interfaces.Eventual;

/// <summary>The reply of one replica to a request.</summary>
public enum EventualReply : byte
{
    /// <summary>It stored the write, or answered the read.</summary>
    Ok,

    /// <summary>It cannot be reached, or did not answer in time.</summary>
    Timeout,

    /// <summary>It answered with an error.</summary>
    Error,

    /// <summary>It did not store the write, and another node keeps a hint for it.</summary>
    Hinted,

    /// <summary>It answered, but does not count for reads until it is repaired.</summary>
    NeedsRepair,

    /// <summary>The coordinator had enough other replies and did not wait for it.</summary>
    Pending,
}

/// <summary>One replica's part in a request.</summary>
/// <param name="Node">Its node.</param>
/// <param name="Reply">Its reply.</param>
/// <param name="Clock">Version vector of its state of the key, as text for a person; empty when not known.</param>
/// <param name="IsStale">Whether it lacked a write that the answer includes.</param>
[GenerateSerializer, Immutable, Alias("graindb.eventual-vote")]
public sealed record EventualVote(
    [property: Id(0)] string Node,
    [property: Id(1)] EventualReply Reply,
    [property: Id(2)] string Clock,
    [property: Id(3)] bool IsStale
);

/// <summary>The result of a write of an eventual key.</summary>
[GenerateSerializer, Immutable, Alias("graindb.eventual-write-result")]
public sealed record EventualWriteResult : IFailable<EventualWriteResult>
{
    /// <summary>Null when enough replicas for the level replied.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>The timestamp of the write.</summary>
    [Id(1)]
    public Timestamp Version { get; init; }

    /// <summary>The dot of the write.</summary>
    [Id(2)]
    public Dot Dot { get; init; }

    /// <summary>Whether the key had a value at the coordinator before the write.</summary>
    [Id(3)]
    public bool Existed { get; init; }

    /// <summary>The context for the client's next write.</summary>
    [Id(4)]
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <summary>The coordinating node; empty when none was reached.</summary>
    [Id(5)]
    public string Coordinator { get; init; } = "";

    /// <summary>The replies of the replicas up to the answer.</summary>
    [Id(6)]
    public IReadOnlyList<EventualVote> Replicas { get; init; } = [];

    /// <summary>
    /// The key's encoded state at the coordinator after the write. <see cref="IEventualStates"/> decodes it.
    /// </summary>
    [Id(7)]
    public ReadOnlyMemory<byte> State { get; init; }

    /// <summary>Whether the same request took effect earlier, and this is its result.</summary>
    [Id(8)]
    public bool IsRepeated { get; init; }

    /// <summary>The partition of the key; 0 when no node was reached.</summary>
    [Id(9)]
    public RangeId Partition { get; init; }

    /// <summary>The region of the coordinating node; empty when none was reached.</summary>
    [Id(10)]
    public string Region { get; init; } = "";

    /// <summary>A failed write.</summary>
    public static EventualWriteResult Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>The result of reading an eventual key.</summary>
[GenerateSerializer, Immutable, Alias("graindb.eventual-read-result")]
public sealed record EventualReadResult : IFailable<EventualReadResult>
{
    /// <summary>Null when enough replicas for the level replied.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>
    /// The merged state, encoded; empty for a key without one. <see cref="IEventualStates"/> decodes it.
    /// </summary>
    [Id(1)]
    public ReadOnlyMemory<byte> State { get; init; }

    /// <summary>The context for the client's next write.</summary>
    [Id(2)]
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <summary>The coordinating node; empty when none was reached.</summary>
    [Id(3)]
    public string Coordinator { get; init; } = "";

    /// <summary>The replies of the replicas up to the answer.</summary>
    [Id(4)]
    public IReadOnlyList<EventualVote> Replicas { get; init; } = [];

    /// <summary>The coordinator's clock. Values expire by it.</summary>
    [Id(5)]
    public Timestamp Now { get; init; }

    /// <summary>Whether the coordinator sent missing writes to a replica that answered.</summary>
    [Id(6)]
    public bool IsRepaired { get; init; }

    /// <summary>The partition of the key; 0 when no node was reached.</summary>
    [Id(7)]
    public RangeId Partition { get; init; }

    /// <summary>The region of the coordinating node; empty when none was reached.</summary>
    [Id(8)]
    public string Region { get; init; } = "";

    /// <summary>A failed read.</summary>
    public static EventualReadResult Failed(Failure failure) => new() { Failure = failure };
}
