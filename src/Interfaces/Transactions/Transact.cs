using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Transactions;

/// <summary>What must hold for the key of a check.</summary>
public enum CheckKind : byte
{
    /// <summary>It must exist with exactly this version.</summary>
    VersionEquals,

    /// <summary>It must exist.</summary>
    Exists,

    /// <summary>It must not exist.</summary>
    NotExists,

    /// <summary>It must exist with exactly these bytes.</summary>
    ValueEquals,

    /// <summary>
    /// Its integer must be at least the bound. Integers are stored as increments store them. An absent key counts as 0.
    /// Other values fail the check.
    /// </summary>
    AtLeast,

    /// <summary>Its integer must be at most the bound; otherwise like <see cref="AtLeast"/>.</summary>
    AtMost,
}

/// <summary>
/// One check of a one-request transaction. If it does not hold, the transaction returns that as a result, not as an
/// error.
/// </summary>
/// <param name="Keyspace">Keyspace; empty at a range.</param>
/// <param name="Key">The user's key; at a range the routing key.</param>
/// <param name="Kind">What must hold.</param>
/// <param name="Version">For <see cref="CheckKind.VersionEquals"/>.</param>
/// <param name="Value">For <see cref="CheckKind.ValueEquals"/>.</param>
[GenerateSerializer, Immutable, Alias("graindb.transact-check")]
public sealed record TransactCheck(
    [property: Id(0)] string Keyspace,
    [property: Id(1)] ReadOnlyMemory<byte> Key,
    [property: Id(2)] CheckKind Kind,
    [property: Id(3)] Timestamp Version,
    [property: Id(4)] ReadOnlyMemory<byte> Value
)
{
    /// <summary>For <see cref="CheckKind.AtLeast"/> and <see cref="CheckKind.AtMost"/>.</summary>
    [Id(5)]
    public long Bound { get; init; }
}

/// <summary>One read of a one-request transaction: a key, or the first rows of an interval.</summary>
/// <param name="Keyspace">Keyspace; empty at a range.</param>
/// <param name="Start">The key, or the inclusive start of the interval.</param>
/// <param name="IsScan">Whether it reads an interval.</param>
/// <param name="End">Exclusive end of the interval; null for none.</param>
/// <param name="Limit">Most rows of the interval.</param>
[GenerateSerializer, Immutable, Alias("graindb.transact-read")]
public sealed record TransactRead(
    [property: Id(0)] string Keyspace,
    [property: Id(1)] ReadOnlyMemory<byte> Start,
    [property: Id(2)] bool IsScan,
    [property: Id(3)] ReadOnlyMemory<byte>? End,
    [property: Id(4)] int Limit
);

/// <summary>One write of a one-request transaction.</summary>
/// <param name="Keyspace">Keyspace; empty at a range.</param>
/// <param name="Write">
/// The write, without a condition, because checks replace conditions. For an increment, the range computes the value.
/// </param>
/// <param name="Increment">
/// Amount to add to an integer, which is stored as UTF-8 decimal text. An absent key counts as 0. Null for a plain
/// write.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.transact-write")]
public sealed record TransactWrite(
    [property: Id(0)] string Keyspace,
    [property: Id(1)] KeyWrite Write,
    [property: Id(2)] long? Increment
)
{
    /// <summary>
    /// The lease to which the key of a put belongs; null for none. The put must have no expiry. If the lease has ended,
    /// the transaction fails with <see cref="Errors.ErrorCode.LeaseEnded"/>. Always null at a range.
    /// </summary>
    [Id(3)]
    public string? Lease { get; init; }

    /// <summary>Whether it is a put or a delete, which computes nothing from the stored value.</summary>
    internal bool IsPlain => Increment is null;
}

/// <summary>A transaction in one request: checks, then reads, then writes, all on one state.</summary>
[GenerateSerializer, Immutable, Alias("graindb.transact-request")]
public sealed record TransactRequest
{
    /// <summary>
    /// Isolation; null for the strictest default of the keyspaces that it touches. Under both levels, checks and
    /// increments still hold at the commit.
    /// </summary>
    [Id(0)]
    public IsolationLevel? Isolation { get; init; }

    /// <summary>All must hold, or nothing is written.</summary>
    [Id(1)]
    public IReadOnlyList<TransactCheck> Checks { get; init; } = [];

    /// <summary>What to read, from the state before the writes.</summary>
    [Id(2)]
    public IReadOnlyList<TransactRead> Reads { get; init; } = [];

    /// <summary>What to write; each key once.</summary>
    [Id(3)]
    public IReadOnlyList<TransactWrite> Writes { get; init; } = [];

    /// <summary>A snapshot to read; zero for now. Cannot be combined with writes.</summary>
    [Id(4)]
    public Timestamp AsOf { get; init; }

    /// <summary>
    /// Lets a repeated request take effect once; null for none. The evaluating node fills in its answer
    /// (<see cref="TransactAnswer"/>), and the range stores it with the writes. A transaction without writes stores
    /// nothing.
    /// </summary>
    [Id(5)]
    public IdempotencyStamp? Idempotency { get; init; }

    /// <inheritdoc cref="TransactionOptions.Owner"/>
    [Id(6)]
    public string? Owner { get; init; }

    /// <summary>
    /// Whether the range of the first write stores <see cref="Idempotency"/>, so that a repetition need only have the
    /// same first write. Else it is the range of the smallest key. Only the coordinator reads this.
    /// </summary>
    [Id(7)]
    public bool StampsFirstWrite { get; init; }

    /// <summary>
    /// Whether to fill in <see cref="TransactResult.Existed"/>. Over several ranges this costs a read for each delete.
    /// </summary>
    [Id(8)]
    public bool ReportsExisted { get; init; }

    /// <summary>
    /// Whether the stored answer may have expiries and <see cref="TransactResult.Existed"/>. The node that gets the
    /// request sets this.
    /// </summary>
    [Id(9)]
    public bool StoresDetails { get; init; }

    /// <summary>
    /// Whether each request with the hash of <see cref="Idempotency"/> has the same writes in the same order. Then the
    /// range of any write may store the answer.
    /// </summary>
    [Id(10)]
    internal bool RepeatsExactly { get; init; }

    /// <summary>
    /// Makes the request a step of the deletion of this interval; null for any other. It goes to the range in which
    /// the rest of the interval begins, whose leader deletes the first keys that it finds. The request's only write
    /// deletes the interval's first possible key, and tells the keyspace and the writer. The only increment of the
    /// result is the number of deleted keys. Nodes of 0.7.0 ignore this, and carry out that write.
    /// </summary>
    [Id(11)]
    internal ScanQuery? Deletion { get; init; }
}

/// <summary>
/// A one-request transaction as one range's leader evaluates it: atomically, against its newest state.
/// </summary>
/// <param name="Request">
/// The request. All its keys lie in the range and are routing keys. The result, and the stored answer, have the user's
/// keys.
/// </param>
/// <param name="Transaction">Its id, which the range stores with the commit.</param>
/// <param name="Deadline">Highest possible commit timestamp.</param>
/// <param name="Generation">Generation of the range descriptor that the caller used.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-transact")]
public sealed record RangeTransact(
    [property: Id(0)] TransactRequest Request,
    [property: Id(1)] TransactionId Transaction,
    [property: Id(2)] Timestamp Deadline,
    [property: Id(3)] long Generation
);

/// <summary>The result of one read of a one-request transaction.</summary>
[GenerateSerializer, Immutable, Alias("graindb.transact-found")]
public sealed record TransactFound
{
    /// <summary>The key that was read; null if it does not exist, and for an interval.</summary>
    [Id(0)]
    public ScanItem? Item { get; init; }

    /// <summary>The rows of the interval that was read; null for a key.</summary>
    [Id(1)]
    public IReadOnlyList<ScanItem>? Rows { get; init; }
}

/// <summary>The result of a one-request transaction.</summary>
[GenerateSerializer, Immutable, Alias("graindb.transact-result")]
public sealed record TransactResult : IFailable<TransactResult>
{
    /// <summary>Null when the transaction committed, or a check did not hold.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>Whether all checks held. The writes are then committed and durable.</summary>
    [Id(1)]
    public bool Committed { get; init; }

    /// <summary>The version of every key written; without writes, the snapshot that was read.</summary>
    [Id(2)]
    public Timestamp CommitTimestamp { get; init; }

    /// <summary>Indexes of the checks that did not hold.</summary>
    [Id(3)]
    public IReadOnlyList<int> FailedChecks { get; init; } = [];

    /// <summary>One per read, in order.</summary>
    [Id(4)]
    public IReadOnlyList<TransactFound> Reads { get; init; } = [];

    /// <summary>
    /// One entry per write, in order: the new value of an increment, else null. Empty when not committed.
    /// </summary>
    [Id(5)]
    public IReadOnlyList<long?> Increments { get; init; } = [];

    /// <summary>
    /// The stored result, if the same request took effect earlier. <see cref="Reads"/> and <see cref="Increments"/> are
    /// from it.
    /// </summary>
    [Id(6)]
    public IdempotencyRecord? Repeated { get; init; }

    /// <summary>The transaction.</summary>
    [Id(7)]
    public TransactionId Transaction { get; init; }

    /// <summary>
    /// With <see cref="TransactRequest.ReportsExisted"/>, one entry per write, in order: whether it deleted a key that
    /// existed. Empty when not committed, when nothing was to be deleted, and when it is not known: a stored answer
    /// may lack it.
    /// </summary>
    [Id(8)]
    public IReadOnlyList<bool> Existed { get; init; } = [];

    /// <summary>
    /// Whether the failed checks are stored under the request's idempotency key, so that no attempt commits.
    /// </summary>
    [Id(9)]
    public bool IsFinal { get; init; }

    /// <summary>Of a <see cref="TransactRequest.Deletion"/>: where the next step begins; null at the end.</summary>
    [Id(10)]
    internal byte[]? ResumeKey { get; init; }

    /// <summary>A failed transaction.</summary>
    public static TransactResult Failed(Failure failure) => new() { Failure = failure };
}
