using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Interfaces.Transactions;

/// <summary>The status of a transaction.</summary>
public enum TransactionStatus : byte
{
    /// <summary>It accepts reads and writes.</summary>
    Active,

    /// <summary>Its commit has begun.</summary>
    Preparing,

    /// <summary>Committed, for good.</summary>
    Committed,

    /// <summary>
    /// Aborted, for good: rolled back, expired, refused, or its coordinator was lost before the commit.
    /// </summary>
    Aborted,

    /// <summary>
    /// The outcome is not known now. Ask again later, until the retry window after its deadline is over.
    /// </summary>
    Unknown,
}

/// <summary>The status of a transaction, with its reason.</summary>
/// <param name="Id">The transaction.</param>
/// <param name="Status">Its status.</param>
/// <param name="CommitTimestamp">Of a committed transaction: the version of every key written; else zero.</param>
/// <param name="Reason">Why it is aborted or unknown, for a person; else null.</param>
[GenerateSerializer, Immutable, Alias("graindb.transaction-view")]
public sealed record TransactionView(
    [property: Id(0)] TransactionId Id,
    [property: Id(1)] TransactionStatus Status,
    [property: Id(2)] Timestamp CommitTimestamp,
    [property: Id(3)] string? Reason
);

/// <summary>Options of an interactive transaction.</summary>
/// <param name="Isolation">Isolation; null for serializable.</param>
/// <param name="ReadOnly">Accept no writes. Such a transaction never conflicts.</param>
/// <param name="AsOf">The snapshot of a read-only transaction; zero for now.</param>
/// <param name="Duration">How long until it expires, 1 s to <see cref="TransactionLimits.MaxDuration"/>.</param>
[GenerateSerializer, Immutable, Alias("graindb.transaction-options")]
public sealed record TransactionOptions(
    [property: Id(0)] IsolationLevel? Isolation,
    [property: Id(1)] bool ReadOnly,
    [property: Id(2)] Timestamp AsOf,
    [property: Id(3)] TimeSpan Duration
)
{
    /// <summary>
    /// The id of the API key that begins it; null for none. The transaction's id then shows that it belongs to this
    /// key.
    /// </summary>
    [Id(4)]
    public string? Owner { get; init; }

    /// <summary>
    /// The highest timestamp that the client's session has seen; zero for none. The snapshot begins above it, even if
    /// the node's clock is behind. It is refused if it is further ahead than clocks may differ.
    /// </summary>
    [Id(5)]
    public Timestamp Seen { get; init; }

    /// <summary>
    /// The keys that it will write, and for which it queues before it takes its snapshot. Empty if its caller will name
    /// some after a conflict. Null if its caller knows nothing of claims, so that the node may claim for it.
    /// </summary>
    [Id(6)]
    internal ConflictKey[]? Claim { get; init; }

    /// <summary>Further keys to queue for, which it only reads. It does not wait for other readers of them.</summary>
    [Id(7)]
    internal ConflictKey[]? SharedClaim { get; init; }

    /// <inheritdoc cref="RangeClaim.LastDuration"/>
    [Id(8)]
    internal TimeSpan LastDuration { get; init; }

    /// <summary>Whether the node must not claim for it. It has no claim of its own then.</summary>
    [Id(9)]
    internal bool RefusesClaims { get; init; }
}

/// <summary>The result of beginning a transaction, or of keeping it alive.</summary>
[GenerateSerializer, Immutable, Alias("graindb.transaction-begun")]
public sealed record TransactionBegun : IFailable<TransactionBegun>
{
    /// <summary>Null on success.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>Its id.</summary>
    [Id(1)]
    public TransactionId Id { get; init; }

    /// <summary>Its snapshot, which can still move up until the first read is answered.</summary>
    [Id(2)]
    public Timestamp ReadTimestamp { get; init; }

    /// <summary>When the node rolls it back if it has not ended.</summary>
    [Id(3)]
    public DateTimeOffset ExpiresAt { get; init; }

    /// <summary>Of a begin: always true. Clients of 0.7.0 send writes with a commit only after they saw it.</summary>
    [Id(4)]
    internal bool TakesWrites { get; init; }

    /// <summary>Of a begin: always true. Clients of 0.7.0 send the options of claims only after they saw it.</summary>
    [Id(5)]
    internal bool TakesClaimOptions { get; init; }

    /// <summary>Of a begin: whether all nodes take a begin's read, and a commit's <c>unchangedSince</c>.</summary>
    [Id(6)]
    internal bool TakesRead { get; init; }

    /// <summary>A failed request.</summary>
    public static TransactionBegun Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>The result of a commit.</summary>
[GenerateSerializer, Immutable, Alias("graindb.commit-result")]
public sealed record CommitResult : IFailable<CommitResult>
{
    /// <summary>
    /// Null when it is committed and durable. After <see cref="Errors.ErrorCode.OutcomeUnknown"/>, the status of the
    /// transaction tells the outcome.
    /// </summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>The version of every key written; without writes, the transaction's snapshot.</summary>
    [Id(1)]
    public Timestamp CommitTimestamp { get; init; }

    /// <summary>Whether the same request took effect earlier, and this is its result.</summary>
    [Id(2)]
    public bool IsRepeated { get; init; }

    /// <summary>A failed commit.</summary>
    public static CommitResult Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>
/// Transactions over any keys of strong keyspaces, as a node offers them to the API in its process. Every node accepts
/// requests for any transaction and forwards them to the node that began it. If that node is lost, the transaction is
/// too, and <c>FindAsync</c> finds its outcome from any node. Expected failures are results. Keys are the user's
/// keys.
/// </summary>
public interface ITransactionStore
{
    /// <summary>Begins an interactive transaction.</summary>
    Task<TransactionBegun> BeginAsync(
        TransactionOptions options,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Finds the status of a transaction. Null when it never existed, or its outcome is no longer stored. With an API
    /// key, only ranges within the key's scopes are asked, and none if no API key began the transaction.
    /// </summary>
    Task<TransactionView?> FindAsync(
        TransactionId transaction,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Reads a key at the transaction's snapshot, or its own write.</summary>
    ValueTask<ReadResult> ReadAsync(
        TransactionId transaction,
        string keyspace,
        ReadOnlyMemory<byte> key,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Reads a page at the transaction's snapshot, with its own writes.</summary>
    ValueTask<ScanResult> ScanAsync(
        TransactionId transaction,
        string keyspace,
        ScanQuery query,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Buffers a write until the commit. Checks its condition now, and again at the commit. Returns null on success.
    /// </summary>
    ValueTask<Failure?> WriteAsync(
        TransactionId transaction,
        string keyspace,
        KeyWrite write,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Buffers a delete, like <see cref="WriteAsync"/>. The result has only <see cref="WriteResult.Existed"/>: whether
    /// the key exists at the transaction's snapshot, with its own writes.
    /// </summary>
    ValueTask<WriteResult> DeleteAsync(
        TransactionId transaction,
        string keyspace,
        KeyWrite delete,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Commits. A repeated call returns the same result. The scopes of an API key bound the search for a lost
    /// transaction.
    /// </summary>
    Task<CommitResult> CommitAsync(
        TransactionId transaction,
        string? apiKeyId,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// The same after some last puts and deletes, and with changes of sagas. One that is refused aborts the
    /// transaction. A repeated call ignores them. Unless <paramref name="unchangedSince"/> is zero, a key that the
    /// transaction writes must have no version above it, even below the snapshot.
    /// </summary>
    Task<CommitResult> WriteAndCommitAsync(
        TransactionId transaction,
        string? apiKeyId,
        IReadOnlyList<TransactWrite> writes,
        IReadOnlyList<SagaChange> sagas,
        Timestamp unchangedSince,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Rolls back. Succeeds also if it is rolled back already. Returns null on success. The scopes of an API key bound
    /// the search for a lost transaction.
    /// </summary>
    Task<Failure?> RollbackAsync(
        TransactionId transaction,
        string? apiKeyId,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Tells the transaction that its client is still active.</summary>
    Task<TransactionBegun> KeepAliveAsync(
        TransactionId transaction,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Runs a transaction in one request. Retries it after conflicts until the timeout.</summary>
    ValueTask<TransactResult> TransactAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Deletes the next keys of an interval in one transaction.</summary>
    /// <param name="keyspace">A strong keyspace that clients can write.</param>
    /// <param name="interval">Only its bounds and its resume key count.</param>
    /// <param name="stamp">Null if the request has no idempotency key.</param>
    /// <param name="sign">Names the writer.</param>
    /// <param name="timeout">For the whole step.</param>
    /// <param name="cancellationToken">The caller gave up: the step may still commit.</param>
    /// <exception cref="GrainDbException">It failed. The outcome is that of this step.</exception>
    Task<DeletionStep> DeleteRangeAsync(
        string keyspace,
        ScanQuery interval,
        IdempotencyStamp? stamp,
        Func<TransactRequest, TransactRequest> sign,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}
