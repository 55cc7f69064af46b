using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Eventual;

/// <summary>
/// The result of a write with an idempotency key. Replicas store it together with the state that the write made.
/// </summary>
/// <param name="Stamp">The request.</param>
/// <param name="Dot">The dot of the write.</param>
/// <param name="Version">Its timestamp.</param>
/// <param name="Existed">Whether the key had a value at the coordinator before the write.</param>
/// <param name="Context">The context that the client got.</param>
[GenerateSerializer, Immutable, Alias("graindb.request-result")]
public sealed record RequestResult(
    [property: Id(0)] IdempotencyStamp Stamp,
    [property: Id(1)] Dot Dot,
    [property: Id(2)] Timestamp Version,
    [property: Id(3)] bool Existed,
    [property: Id(4)] ReadOnlyMemory<byte> Context
)
{
    /// <summary>
    /// Whether its coordinator has guaranteed the key, and had room for it. Other results are kept only while there is
    /// room.
    /// </summary>
    [Id(5)]
    public bool IsGuaranteed { get; init; }
}

/// <summary>Asks a replica for the result of a write with an idempotency key.</summary>
/// <param name="Replica">Incarnation of the intended replica.</param>
/// <param name="Configuration">Version of the partition configuration that the sender uses.</param>
/// <param name="Key">The client's idempotency key.</param>
[GenerateSerializer, Immutable, Alias("graindb.request-query")]
public sealed record RequestQuery(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] long Configuration,
    [property: Id(2)] string Key
)
{
    /// <summary>The key in its other form (<see cref="IdempotencyStamp.OtherKey"/>); null for none.</summary>
    [Id(3)]
    public string? OtherKey { get; init; }
}

/// <summary>Answer to a <see cref="RequestQuery"/>.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Result">The result; null when the replica does not know the request.</param>
[GenerateSerializer, Immutable, Alias("graindb.request-answer")]
public sealed record RequestAnswer([property: Id(0)] EventualOutcome Outcome, [property: Id(1)] RequestResult? Result);
