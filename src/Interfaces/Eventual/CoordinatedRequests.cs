using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Eventual;

/// <summary>
/// Asks a replica to coordinate a write. The sender tries a second replica only if the first has answered that nothing
/// was applied.
/// </summary>
/// <param name="Configuration">
/// Version of the partition configuration that the sender uses. A node with an older version reads the newer one first.
/// </param>
/// <param name="Write">What to write.</param>
/// <param name="Level">How many replicas must store it.</param>
/// <param name="Idempotency">Lets a repeated request take effect once; null for none.</param>
/// <param name="Patience">How long to wait for the level.</param>
[GenerateSerializer, Immutable, Alias("graindb.coordinate-write")]
public sealed record CoordinateWrite(
    [property: Id(0)] long Configuration,
    [property: Id(1)] EventualWrite Write,
    [property: Id(2)] EventualLevel Level,
    [property: Id(3)] IdempotencyStamp? Idempotency,
    [property: Id(4)] TimeSpan Patience
)
{
    /// <summary>
    /// In a load: the puts of further keys of the partition, which share the flushes and messages of the first. Null
    /// for any other write. Nodes of 0.7.0 must not get it.
    /// </summary>
    [Id(5)]
    public EventualWrite[]? Further { get; init; }
}

/// <summary>Asks a replica to coordinate a read.</summary>
/// <param name="Configuration">Version of the partition configuration that the sender uses.</param>
/// <param name="Key">The user's key.</param>
/// <param name="Level">How many replicas must answer.</param>
/// <param name="Patience">How long to wait for the level.</param>
[GenerateSerializer, Immutable, Alias("graindb.coordinate-read")]
public sealed record CoordinateRead(
    [property: Id(0)] long Configuration,
    [property: Id(1)] ReadOnlyMemory<byte> Key,
    [property: Id(2)] EventualLevel Level,
    [property: Id(3)] TimeSpan Patience
);
