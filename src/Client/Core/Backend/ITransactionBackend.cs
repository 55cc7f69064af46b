using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Core.Transactions;

namespace GrainDb.Client.Core.Backend;

/// <summary>Transactions in one request, and interactive ones.</summary>
internal interface ITransactionBackend
{
    /// <summary>Runs a transaction in one request. Checks that fail are a result, and no exception.</summary>
    Task<TransactionReply> TransactAsync(TransactionPlan plan, CancellationToken cancellationToken);

    /// <summary>Stores rows in one transaction, as a frame of writes.</summary>
    /// <returns>
    /// The indexes in the frame of the rows whose keys exist although they must not; none if it has committed. Null if
    /// the rows cannot be sent as a frame, and certainly nothing is stored.
    /// </returns>
    Task<int[]?> TryWriteFrameAsync(FramePlan plan, CancellationToken cancellationToken);

    /// <summary>Asks where the ranges of a keyspace begin; null if that cannot be found out now.</summary>
    Task<RangeBounds?> TryReadBoundsAsync(string keyspace, CancellationToken cancellationToken);

    /// <summary>
    /// Begins an attempt of a delegate, or leaves that to the attempt's first call. Either way, a key that it writes
    /// must be unchanged from now on. It begins without its claim if that could not wait.
    /// </summary>
    /// <param name="options">Its isolation, its session, and whether it only reads.</param>
    /// <param name="claim">Null if it must neither queue nor give way.</param>
    /// <param name="failAttempt">
    /// Learns of a failure that the delegate must not catch and pass over: that of a deferred begin, or of a buffered
    /// write whose own call has returned.
    /// </param>
    /// <param name="cancellationToken">That of the whole transaction.</param>
    Task<IOpenTransaction> BeginAsync(
        TransactionOptions options,
        ClaimRequest<QualifiedKey>? claim,
        Action<Exception> failAttempt,
        CancellationToken cancellationToken
    );

    /// <summary>Waits for the turn of a claim, for a <see cref="KeyUpdate"/>.</summary>
    /// <returns>What releases the claim; null if it could not queue.</returns>
    Task<Func<Task>?> TryClaimAsync(
        ClaimRequest<QualifiedKey> claim,
        TimeSpan timeLeft,
        CancellationToken cancellationToken
    );

    /// <summary>Whether an update of the key must wait for its turn before its first put.</summary>
    bool MustQueue(QualifiedKey key);
}

/// <summary>One attempt of an interactive transaction. Its caller keeps the calls of one key in order.</summary>
internal interface IOpenTransaction : IDisposable
{
    string ReadTimestamp { get; }

    /// <summary>Whether it holds a claim, for which others may wait.</summary>
    bool HasClaim { get; }

    Task<KeyRead> GetAsync(ReadView view, Key key, CancellationToken cancellationToken);

    Task<StoredPage> ScanAsync(ReadView view, PageRequest request, CancellationToken cancellationToken);

    Task WriteAsync(KeyChange change, CancellationToken cancellationToken);

    /// <param name="session">Sees the writes afterwards; null for none.</param>
    /// <param name="sagas">They take effect together with the writes.</param>
    /// <param name="cancellationToken">Ends the waiting. A commit that has begun continues.</param>
    Task CommitAsync(Session? session, IReadOnlyList<PendingSagaChange> sagas, CancellationToken cancellationToken);

    /// <summary>
    /// Frees what the node keeps for the transaction, and its claim. It never fails, because the node also does that by
    /// itself after some seconds. A commit that has begun is not affected.
    /// </summary>
    Task RollBackAsync();
}

/// <summary>A <see cref="TransactionRequest"/> as it is sent, with the checks and writes of its unique rules.</summary>
internal sealed record TransactionPlan(
    IReadOnlyList<(QualifiedKey Key, KeyCondition Condition)> Checks,
    IReadOnlyList<QualifiedKey> Reads,
    IReadOnlyList<KeyChange> Writes
)
{
    public Isolation Isolation { get; init; }

    /// <summary>Null to draw one.</summary>
    public string? IdempotencyKey { get; init; }

    /// <inheritdoc cref="TransactionRequest.IsRepetition"/>
    public bool IsRepetition { get; init; }

    public Session? Session { get; init; }

    /// <summary>As <see cref="ReadView.KeepsBytes"/>, for all its reads.</summary>
    public bool KeepsBytes { get; init; }
}

/// <param name="Version">Null if a check failed.</param>
/// <param name="FailedChecks">Their places in the plan.</param>
/// <param name="Reads">A row for each read, or null if its key does not exist.</param>
/// <param name="Writes">
/// After a commit, for each write: whether a deletion found its key, or an increment's sum.
/// </param>
internal sealed record TransactionReply(
    string? Version,
    IEnumerable<int> FailedChecks,
    IReadOnlyList<StoredRow?> Reads,
    IReadOnlyList<(bool? Existed, long? Sum)> Writes
);
