using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Transactions;

/// <summary>
/// Identifies a request, so that a repetition takes effect once. A range stores it in the same record as the effect. If
/// it finds the key again, it returns the stored result, or <see cref="Errors.ErrorCode.IdempotencyMismatch"/> if the
/// hash differs.
/// </summary>
/// <param name="Key">
/// The client's key: 1 to <see cref="TransactionLimits.MaxIdempotencyKeyLength"/> printable ASCII characters.
/// </param>
/// <param name="RequestHash">128-bit hash of everything in the request that determines its effect.</param>
/// <param name="Answer">
/// Opaque bytes that a repetition gets back with the result; at most
/// <see cref="TransactionLimits.MaxIdempotencyAnswerBytes"/>.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.idempotency-stamp")]
public sealed record IdempotencyStamp(
    [property: Id(0)] string Key,
    [property: Id(1)] UInt128 RequestHash,
    [property: Id(2)] ReadOnlyMemory<byte> Answer
)
{
    /// <summary>
    /// The same key in the other form, with or without quotes. Ranges look it up too, but never store it. Null for
    /// none.
    /// </summary>
    [Id(3)]
    public string? OtherKey { get; init; }

    /// <summary>
    /// How long the key must be remembered, up to <see cref="TransactionLimits.MaxIdempotencyLifetime"/>. Zero for as
    /// long as the database guarantees. Afterwards it stays while there is room.
    /// </summary>
    [Id(4)]
    public TimeSpan Lifetime { get; init; }

    /// <summary>
    /// Names the clients that share this key's part of the room: those whose API keys have the same scopes. Zero for
    /// clients without scopes.
    /// </summary>
    [Id(5)]
    public uint Scope { get; init; }

    /// <summary>
    /// Whether an earlier attempt with this key had no answer, and may still arrive. If a condition or a check does not
    /// hold, that refusal is then stored under the key, so that it holds for all attempts.
    /// </summary>
    [Id(6)]
    public bool FollowsUnanswered { get; init; }

    /// <summary>
    /// After this time the attempt only gets a stored result, and is otherwise refused with
    /// <see cref="Errors.ErrorCode.UntimelyAttempt"/>. Zero for no limit. It is neither hashed nor stored, and nodes
    /// before 0.6.0 ignore it.
    /// </summary>
    [Id(7)]
    public Timestamp NotAfter { get; init; }
}

/// <summary>The stored result of a request with an idempotency key.</summary>
/// <param name="Version">The original commit timestamp.</param>
/// <param name="Existed">The original <see cref="WriteResult.Existed"/>.</param>
/// <param name="Answer">The original <see cref="IdempotencyStamp.Answer"/>.</param>
[GenerateSerializer, Immutable, Alias("graindb.idempotency-record")]
public sealed record IdempotencyRecord(
    [property: Id(0)] Timestamp Version,
    [property: Id(1)] bool Existed,
    [property: Id(2)] ReadOnlyMemory<byte> Answer
)
{
    /// <summary>Whether the answer was dropped for lack of room. <see cref="Answer"/> is then empty.</summary>
    [Id(3)]
    public bool IsAnswerDropped { get; init; }
}
