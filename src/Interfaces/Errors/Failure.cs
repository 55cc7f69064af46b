using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Errors;

/// <summary>An expected failure, carried as a result rather than an exception.</summary>
/// <param name="Code">Why it failed.</param>
/// <param name="Outcome">What is certain about the effect.</param>
/// <param name="Detail">For a person: what was wrong, the value, and the bound. Never contains a stored value.</param>
[GenerateSerializer, Immutable, Alias("graindb.failure")]
public sealed record Failure(
    [property: Id(0)] ErrorCode Code,
    [property: Id(1)] Outcome Outcome,
    [property: Id(2)] string Detail
) : IFailable<Failure>
{
    /// <summary>
    /// For <see cref="ErrorCode.VersionMismatch"/>: the key's current version; zero when it does not exist.
    /// </summary>
    [Id(3)]
    public Timestamp CurrentVersion { get; init; }

    /// <summary>For <see cref="ErrorCode.SnapshotTooOld"/>: no snapshot below it is readable.</summary>
    [Id(4)]
    public Timestamp GcThreshold { get; init; }

    /// <summary>How long to wait before a retry; null when not known.</summary>
    [Id(5)]
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>
    /// The keys that it is about, as of a conflict. A range returns routing keys with an empty keyspace.
    /// </summary>
    [Id(6)]
    public IReadOnlyList<ConflictKey> Keys { get; init; } = [];

    /// <summary>
    /// For <see cref="ErrorCode.OutcomeUnknown"/>: the transaction whose status tells the outcome; null when there is
    /// none.
    /// </summary>
    [Id(7)]
    public TransactionId? Transaction { get; init; }

    /// <summary>For <see cref="ErrorCode.TransactionConflict"/>: why.</summary>
    [Id(8)]
    public ConflictReason Conflict { get; init; }

    /// <summary>
    /// Whether no attempt applies: the refusal is stored under the idempotency key, or it has aborted the transaction.
    /// </summary>
    [Id(9)]
    public bool IsFinal { get; init; }

    /// <summary>For <see cref="ErrorCode.UntimelyAttempt"/>: the database's time when it refused the attempt.</summary>
    [Id(10)]
    public Timestamp Now { get; init; }

    /// <summary>
    /// For <see cref="ErrorCode.OutcomeUnknown"/>: whether the idempotency key of an earlier attempt is out of reach,
    /// so that a repetition would get the same answer.
    /// </summary>
    [Id(11)]
    public bool IsUndecidable { get; init; }

    /// <summary>Whether the same request can succeed later.</summary>
    public bool Retryable =>
        Code
            is ErrorCode.Overloaded
                or ErrorCode.Unavailable
                or ErrorCode.MemoryFull
                or ErrorCode.RangeMoved
                or ErrorCode.TransactionConflict
                or ErrorCode.IdempotencyInProgress
                or ErrorCode.RateLimited
                or ErrorCode.IndexNotReady
                or ErrorCode.RegionUnreachable;

    /// <remarks>An operation that has nothing to tell when it succeeds returns its failure, or null.</remarks>
    Failure? IFailable<Failure>.Failure => this;

    static Failure IFailable<Failure>.Failed(Failure failure) => failure;

    /// <summary>The failure that a store has thrown; null for any other exception.</summary>
    public static Failure? Of(Exception exception) => (exception as GrainDbException)?.Failure;

    /// <summary>A failure without any effect.</summary>
    public static Failure NotApplied(ErrorCode code, string detail) => new(code, Outcome.NotApplied, detail);

    /// <summary>A failure whose effect is uncertain.</summary>
    public static Failure Unknown(ErrorCode code, string detail) => new(code, Outcome.Unknown, detail);

    /// <summary>An unknown outcome that no repetition can find out.</summary>
    public static Failure Undecidable(string detail) =>
        Unknown(ErrorCode.OutcomeUnknown, detail) with
        {
            IsUndecidable = true,
        };
}
