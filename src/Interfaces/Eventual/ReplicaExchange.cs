using GrainDb.Interfaces.Nodes;

namespace GrainDb.Interfaces.Eventual;

/// <summary>
/// The outcome of a request from one replica to another. Every outcome but <see cref="Done"/> changed nothing.
/// </summary>
public enum EventualOutcome : byte
{
    /// <summary>The replica did it, durably.</summary>
    Done,

    /// <summary>The node does not have this replica.</summary>
    UnknownReplica,

    /// <summary>The replica knows a newer configuration of the partition.</summary>
    OldConfiguration,

    /// <summary>
    /// The states are older than removed tombstones, so merging them could restore deleted data. Read them again.
    /// </summary>
    OldEpoch,

    /// <summary>The replica is new and does not know the current epoch yet.</summary>
    Joining,

    /// <summary>The replica cannot write now: its disk, memory or queue is full, or its log is damaged.</summary>
    Unable,

    /// <summary>The replica did not begin this round, or was restarted since.</summary>
    UnknownRound,
}

/// <summary>The state of a key.</summary>
/// <param name="Key">The user's key.</param>
/// <param name="State">Its encoded state; empty if it was never written, or its tombstone was removed.</param>
[GenerateSerializer, Immutable, Alias("graindb.key-state")]
public readonly record struct KeyState(
    [property: Id(0)] ReadOnlyMemory<byte> Key,
    [property: Id(1)] ReadOnlyMemory<byte> State
);

/// <summary>
/// States for a replica to merge. They come from a write, a read repair, a hint, or a comparison of replicas.
/// </summary>
/// <param name="Replica">Incarnation of the intended replica.</param>
/// <param name="Configuration">Version of the partition configuration that the sender uses.</param>
/// <param name="Epoch">The sender's epoch when it read the states; of states from several replicas, the lowest.</param>
/// <param name="Items">
/// The states. A replica that refuses the message may have merged some of them, which does no harm.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.merge-request")]
public sealed record MergeRequest(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] long Configuration,
    [property: Id(2)] long Epoch,
    [property: Id(3)] KeyState[] Items
)
{
    /// <summary>
    /// Results of the writes with idempotency keys among the items. The replica stores them together with the states.
    /// </summary>
    [Id(5)]
    public RequestResult[] Requests { get; init; } = [];
}

/// <summary>Answer to <see cref="MergeRequest"/>.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Detail">Why it failed; empty on success.</param>
[GenerateSerializer, Immutable, Alias("graindb.merge-answer")]
public sealed record MergeAnswer([property: Id(0)] EventualOutcome Outcome, [property: Id(1)] string Detail)
{
    /// <summary>The replica's version of the configuration.</summary>
    [Id(2)]
    public long Configuration { get; init; }

    /// <summary>Whether the replica may lack writes that it acknowledged. It then does not count for reads.</summary>
    [Id(3)]
    public bool NeedsRepair { get; init; }

    /// <summary>The memory of the replica's node.</summary>
    [Id(20)]
    public MemoryLevel Memory { get; init; }
}

/// <summary>Asks for the state of a key.</summary>
/// <param name="Replica">Incarnation of the intended replica.</param>
/// <param name="Configuration">Version of the partition configuration that the sender uses.</param>
/// <param name="Key">The user's key.</param>
[GenerateSerializer, Immutable, Alias("graindb.state-request")]
public sealed record StateRequest(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] long Configuration,
    [property: Id(2)] ReadOnlyMemory<byte> Key
);

/// <summary>Answer to <see cref="StateRequest"/>.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="State">The state; empty for a key without one.</param>
/// <param name="Epoch">The replica's epoch when it read the state.</param>
/// <param name="NeedsRepair">See <see cref="MergeAnswer.NeedsRepair"/>.</param>
[GenerateSerializer, Immutable, Alias("graindb.state-answer")]
public sealed record StateAnswer(
    [property: Id(0)] EventualOutcome Outcome,
    [property: Id(1)] ReadOnlyMemory<byte> State,
    [property: Id(2)] long Epoch,
    [property: Id(3)] bool NeedsRepair
);

/// <summary>
/// Begins the comparison of two replicas. Before it answers, the replica durably stores a configuration or epoch that
/// is new to it.
/// </summary>
/// <param name="Replica">Incarnation of the intended replica.</param>
/// <param name="Configuration">Version of the partition configuration that the sender uses.</param>
/// <param name="Epoch">The sender's epoch. A replica that has joined can enter it too.</param>
[GenerateSerializer, Immutable, Alias("graindb.exchange-request")]
public sealed record ExchangeRequest(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] long Configuration,
    [property: Id(2)] long Epoch
);

/// <summary>Answer to <see cref="ExchangeRequest"/>.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Root">Root hash of the replica's tree.</param>
/// <param name="Epoch">The replica's epoch.</param>
/// <param name="NeedsRepair">See <see cref="MergeAnswer.NeedsRepair"/>.</param>
[GenerateSerializer, Immutable, Alias("graindb.exchange-answer")]
public sealed record ExchangeAnswer(
    [property: Id(0)] EventualOutcome Outcome,
    [property: Id(1)] ulong Root,
    [property: Id(2)] long Epoch,
    [property: Id(3)] bool NeedsRepair
);

/// <summary>Asks for the children of nodes of the hash tree.</summary>
/// <param name="Replica">Incarnation of the intended replica.</param>
/// <param name="Configuration">Version of the partition configuration that the sender uses.</param>
/// <param name="Level">Level of the nodes, 0 for the root.</param>
/// <param name="Nodes">Positions of the nodes in their level.</param>
[GenerateSerializer, Immutable, Alias("graindb.tree-request")]
public sealed record TreeRequest(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] long Configuration,
    [property: Id(2)] int Level,
    [property: Id(3)] int[] Nodes
);

/// <summary>Answer to <see cref="TreeRequest"/>.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Hashes">Hashes of the children of the first node, then of the second, and so on.</param>
[GenerateSerializer, Immutable, Alias("graindb.tree-answer")]
public sealed record TreeAnswer([property: Id(0)] EventualOutcome Outcome, [property: Id(1)] ulong[] Hashes);

/// <summary>Asks for the keys of a leaf of the hash tree.</summary>
/// <param name="Replica">Incarnation of the intended replica.</param>
/// <param name="Configuration">Version of the partition configuration that the sender uses.</param>
/// <param name="Leaf">Position of the leaf.</param>
/// <param name="After">Only keys after this one; null for all.</param>
/// <param name="MaxBytes">Most bytes of the page.</param>
[GenerateSerializer, Immutable, Alias("graindb.leaf-request")]
public sealed record LeafRequest(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] long Configuration,
    [property: Id(2)] int Leaf,
    [property: Id(3)] ReadOnlyMemory<byte>? After,
    [property: Id(4)] int MaxBytes
)
{
    /// <summary>
    /// More leaves. After the last page of <see cref="Leaf"/>, the answer has as many of them as fit whole, in this
    /// order. Null for none.
    /// </summary>
    [Id(5)]
    public int[]? Further { get; init; }
}

/// <summary>A key in a leaf.</summary>
/// <param name="Key">The user's key.</param>
/// <param name="Hash">Hash of its state.</param>
[GenerateSerializer, Immutable, Alias("graindb.leaf-entry")]
public readonly record struct LeafEntry([property: Id(0)] ReadOnlyMemory<byte> Key, [property: Id(1)] ulong Hash);

/// <summary>Answer to <see cref="LeafRequest"/>.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Keys">The keys, ascending in each leaf.</param>
/// <param name="IsLast">Whether no other key of the leaf follows.</param>
[GenerateSerializer, Immutable, Alias("graindb.leaf-answer")]
public sealed record LeafAnswer(
    [property: Id(0)] EventualOutcome Outcome,
    [property: Id(1)] LeafEntry[] Keys,
    [property: Id(2)] bool IsLast
)
{
    /// <summary>Of how many leaves of <see cref="LeafRequest.Further"/> it has all keys.</summary>
    [Id(3)]
    public int Further { get; init; }
}

/// <summary>Asks for the states of keys.</summary>
/// <param name="Replica">Incarnation of the intended replica.</param>
/// <param name="Configuration">Version of the partition configuration that the sender uses.</param>
/// <param name="Keys">The keys.</param>
/// <param name="MaxBytes">Most bytes of the answer. It has the first state in any case.</param>
[GenerateSerializer, Immutable, Alias("graindb.fetch-states")]
public sealed record StatesRequest(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] long Configuration,
    [property: Id(2)] ReadOnlyMemory<byte>[] Keys,
    [property: Id(3)] int MaxBytes
);

/// <summary>Answer to <see cref="StatesRequest"/>.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Epoch">The replica's epoch when it read the states.</param>
/// <param name="Items">States of the requested keys, in the same order; perhaps not of the last ones.</param>
[GenerateSerializer, Immutable, Alias("graindb.states-answer")]
public sealed record StatesAnswer(
    [property: Id(0)] EventualOutcome Outcome,
    [property: Id(1)] long Epoch,
    [property: Id(2)] KeyState[] Items
);

/// <summary>A step of a garbage collection round, which removes tombstones that all replicas have.</summary>
public enum RoundStep : byte
{
    /// <summary>Note the end of the log. The round removes only tombstones up to there.</summary>
    Begin,

    /// <summary>
    /// Enter the new epoch. All replicas now have everything that any replica had when the round began.
    /// </summary>
    Enter,

    /// <summary>
    /// Refuse states of older epochs, and remove tombstones. All replicas have entered the epoch, and no older hint is
    /// left.
    /// </summary>
    Collect,
}

/// <summary>Asks a replica to carry out a step of a round.</summary>
/// <param name="Replica">Incarnation of the intended replica.</param>
/// <param name="Configuration">
/// Version of the partition configuration of the round. The replica must have the same.
/// </param>
/// <param name="Round">Id of the round.</param>
/// <param name="Step">The step.</param>
/// <param name="Epoch">The round's epoch; not for <see cref="RoundStep.Begin"/>.</param>
/// <param name="NotAfter"><see cref="RoundStep.Collect"/>: keep keys that were deleted or expired after this.</param>
[GenerateSerializer, Immutable, Alias("graindb.round-request")]
public sealed record RoundRequest(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] long Configuration,
    [property: Id(2)] Guid Round,
    [property: Id(3)] RoundStep Step,
    [property: Id(4)] long Epoch,
    [property: Id(5)] Keys.Timestamp NotAfter
)
{
    /// <summary>
    /// The position that the replica noted at <see cref="RoundStep.Begin"/>, so that a repeated begin does not change
    /// it. Not for that step itself.
    /// </summary>
    [Id(6)]
    public Replicas.Lsn Mark { get; init; }
}

/// <summary>Answer to <see cref="RoundRequest"/>.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Epoch">The replica's epoch.</param>
/// <param name="Forgotten">Number of keys whose tombstones were removed.</param>
/// <param name="IsComplete">Whether no other tombstone remains for this round.</param>
[GenerateSerializer, Immutable, Alias("graindb.round-answer")]
public sealed record RoundAnswer(
    [property: Id(0)] EventualOutcome Outcome,
    [property: Id(1)] long Epoch,
    [property: Id(2)] int Forgotten,
    [property: Id(3)] bool IsComplete
)
{
    /// <summary><see cref="RoundStep.Begin"/>: the position that the replica noted.</summary>
    [Id(4)]
    public Replicas.Lsn Mark { get; init; }

    /// <summary>Why the replica is <see cref="EventualOutcome.Unable"/>; null if it does not say.</summary>
    [Id(5)]
    public string? Detail { get; init; }
}
