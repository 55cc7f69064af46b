using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Interfaces.Transactions;

/// <summary>An interval of routing keys.</summary>
/// <param name="Start">Inclusive; empty for the first key.</param>
/// <param name="End">Exclusive; null for the end.</param>
[GenerateSerializer, Immutable, Alias("graindb.routing-interval")]
public sealed record RoutingInterval([property: Id(0)] byte[] Start, [property: Id(1)] byte[]? End);

/// <summary>The part of a transaction in one range. Keys are routing keys.</summary>
[GenerateSerializer, Immutable, Alias("graindb.transaction-work")]
public sealed record TransactionWork
{
    /// <summary>The transaction.</summary>
    [Id(0)]
    public required TransactionId Transaction { get; init; }

    /// <summary>
    /// Its snapshot. A write fails if its key has a newer version. The commit timestamp lies above it.
    /// </summary>
    [Id(1)]
    public required Timestamp ReadTimestamp { get; init; }

    /// <summary>Highest timestamp at which it can be prepared or decided.</summary>
    [Id(2)]
    public required Timestamp Deadline { get; init; }

    /// <summary>Generation of the range descriptor that the caller used.</summary>
    [Id(3)]
    public required long Generation { get; init; }

    /// <summary>The writes, each key once. Their conditions must hold.</summary>
    [Id(4)]
    public KeyWrite[] Writes { get; init; } = [];

    /// <summary>
    /// Keys that must not have a version above the snapshot. The range locks them until the decision. Empty under
    /// snapshot isolation.
    /// </summary>
    [Id(5)]
    public ReadOnlyMemory<byte>[] ReadKeys { get; init; } = [];

    /// <summary>Intervals to which the same applies.</summary>
    [Id(6)]
    public RoutingInterval[] ReadIntervals { get; init; } = [];

    /// <summary>
    /// Stored with the effect; null for none. Only the participant with the transaction's first write gets it.
    /// </summary>
    [Id(7)]
    public IdempotencyStamp? Idempotency { get; init; }

    /// <summary>
    /// What the range must evaluate itself; null if the coordinator has read a snapshot. With it, newer versions are no
    /// conflict. Nodes before 0.4.0 would ignore it, and must not get it.
    /// </summary>
    [Id(8)]
    internal TransactPart? Part { get; init; }

    /// <summary>
    /// A timestamp below the snapshot, above which a written key must have no version either; zero for none. Nodes of
    /// 0.7.0 would ignore it, and must not get it.
    /// </summary>
    [Id(9)]
    internal Timestamp UnchangedSince { get; init; }

    /// <summary>
    /// The rows of an anchor whose part has packed writes; otherwise null. <see cref="Writes"/> then has only the first
    /// row, which stands for all where any write will do: as the lowest key, and as the trace of a forgotten commit.
    /// </summary>
    internal PackedWrites? Packed => Part?.Request.Writes as PackedWrites;
}

/// <summary>
/// Asks a range to prepare its part of a transaction. Until the decision it can commit the writes, and the reads stay
/// valid.
/// </summary>
/// <param name="Work">The transaction's part in this range.</param>
/// <param name="Participants">
/// All ranges of the transaction, its anchor first. The anchor decides. Transactions that find an intent ask it for the
/// decision.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.range-prepare")]
public sealed record RangePrepare([property: Id(0)] TransactionWork Work, [property: Id(1)] RangeId[] Participants);

/// <summary>Answer to <see cref="RangePrepare"/>.</summary>
[GenerateSerializer, Immutable, Alias("graindb.prepare-result")]
public sealed record PrepareResult : IFailable<PrepareResult>
{
    /// <summary>
    /// Null when it is prepared durably. Outcome <see cref="Outcome.NotApplied"/> promises that this range has not
    /// prepared it and never will.
    /// </summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>Lower bound of the commit timestamp.</summary>
    [Id(1)]
    public Timestamp PrepareTimestamp { get; init; }

    /// <summary>
    /// Set when the same request took effect earlier, in another transaction. The range then prepared nothing.
    /// </summary>
    [Id(2)]
    public IdempotencyRecord? Repeated { get; init; }

    /// <summary>What the range has evaluated; null if it was not asked to, or had prepared before.</summary>
    [Id(3)]
    internal TransactResult? Found { get; init; }

    /// <summary>The earliest expiry among the values that it has evaluated; zero for none.</summary>
    [Id(4)]
    internal Timestamp ExpiresAt { get; init; }

    /// <summary>Whether another transaction held its keys. Then the next one probably waits for this one.</summary>
    [Id(5)]
    internal bool HasWaited { get; init; }

    /// <summary>A failed prepare.</summary>
    public static PrepareResult Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>
/// Asks a range to commit a transaction. If it has other participants, all of them are prepared, and this range is the
/// anchor, whose commit decides for all.
/// </summary>
/// <param name="Work">The transaction's part in this range.</param>
/// <param name="Others">The other participants; empty for none.</param>
/// <param name="After">The highest of their prepare timestamps. The commit timestamp lies above it.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-commit")]
public sealed record RangeCommit(
    [property: Id(0)] TransactionWork Work,
    [property: Id(1)] RangeId[] Others,
    [property: Id(2)] Timestamp After
)
{
    /// <summary>
    /// Exclusive upper bound of the commit timestamp; zero for none. Another participant has prepared a partial change
    /// of a value that expires at this time.
    /// </summary>
    [Id(3)]
    public Timestamp Before { get; init; }

    /// <summary>The results of the other ranges, if the anchor must store the whole answer; otherwise null.</summary>
    [Id(4)]
    internal TransactResult? Found { get; init; }
}

/// <summary>Answer to <see cref="RangeCommit"/>.</summary>
[GenerateSerializer, Immutable, Alias("graindb.range-commit-result")]
public sealed record RangeCommitResult : IFailable<RangeCommitResult>
{
    /// <summary>Null when it is committed and durable.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>The version of every key written.</summary>
    [Id(1)]
    public Timestamp CommitTimestamp { get; init; }

    /// <summary>Set when the same request took effect earlier: its result.</summary>
    [Id(2)]
    public IdempotencyRecord? Repeated { get; init; }

    /// <summary>What the range has evaluated; null if it was not asked to, or had committed before.</summary>
    [Id(3)]
    internal TransactResult? Found { get; init; }

    /// <summary>A failed commit.</summary>
    public static RangeCommitResult Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>Asks the anchor of a transaction for its decision.</summary>
/// <param name="Transaction">The transaction.</param>
/// <param name="Deadline">Highest timestamp at which it can be decided.</param>
/// <param name="Aborts">Whether the anchor should abort the transaction if it is undecided.</param>
/// <param name="IsPrepared">
/// Whether the caller knows that it is prepared in another range. The anchor then still remembers a commit, because it
/// forgets only settled ones.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.range-decide")]
public sealed record RangeDecide(
    [property: Id(0)] TransactionId Transaction,
    [property: Id(1)] Timestamp Deadline,
    [property: Id(2)] bool Aborts,
    [property: Id(3)] bool IsPrepared
);

/// <summary>Answer to <see cref="RangeDecide"/>.</summary>
[GenerateSerializer, Immutable, Alias("graindb.range-decision")]
public sealed record RangeDecision : IFailable<RangeDecision>
{
    /// <summary>Null on success.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>The commit timestamp; zero when it is aborted for good; null when it is undecided.</summary>
    [Id(1)]
    public Timestamp? Outcome { get; init; }

    /// <summary>A failed request.</summary>
    public static RangeDecision Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>Tells a participant the decision on a transaction. Some commit timestamps have a special meaning.</summary>
/// <param name="Transaction">The transaction.</param>
/// <param name="CommitTimestamp">The commit timestamp; zero when it aborted.</param>
[GenerateSerializer, Immutable, Alias("graindb.resolution")]
public readonly record struct Resolution(
    [property: Id(0)] TransactionId Transaction,
    [property: Id(1)] Timestamp CommitTimestamp
)
{
    /// <summary>
    /// In place of a commit timestamp: this range refuses the transaction from now on. It was asked for the outcome and
    /// did not know the transaction.
    /// </summary>
    public static readonly Timestamp Fence = new(1);

    /// <summary>
    /// In place of a commit timestamp, for the anchor: every other participant has durably resolved the commit, so
    /// none will ask for it again.
    /// </summary>
    public static readonly Timestamp Settled = new(2);

    /// <summary>
    /// Closes the range, because its keyspace is being deleted: it prepares and commits no more transactions.
    /// </summary>
    public static readonly Resolution Closed = new(TransactionId.None, new Timestamp(3));

    /// <summary>Whether this is <see cref="Fence"/> instead of a decision.</summary>
    public bool IsFence => CommitTimestamp == Fence;

    /// <summary>Whether this is <see cref="Settled"/> instead of a decision.</summary>
    public bool IsSettled => CommitTimestamp == Settled;
}

/// <summary>Asks whether keys and intervals are unchanged between two timestamps.</summary>
/// <param name="Keys">Routing keys.</param>
/// <param name="Intervals">Intervals of routing keys.</param>
/// <param name="After">The earlier timestamp, exclusive.</param>
/// <param name="UpTo">
/// The later timestamp, inclusive. After the answer, no version at or below it can still appear for these keys.
/// </param>
/// <param name="Generation">Generation of the range descriptor that the caller used.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-refresh")]
public sealed record RangeRefresh(
    [property: Id(0)] ReadOnlyMemory<byte>[] Keys,
    [property: Id(1)] RoutingInterval[] Intervals,
    [property: Id(2)] Timestamp After,
    [property: Id(3)] Timestamp UpTo,
    [property: Id(4)] long Generation
);
