using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Eventual;

/// <summary>How a conflict was resolved.</summary>
public enum ConflictResolution : byte
{
    /// <summary>By timestamp: the latest write won.</summary>
    Timestamp,

    /// <summary>By a later write whose context had seen all values.</summary>
    Writer,
}

/// <summary>A value that lost a conflict.</summary>
/// <param name="Dot">The write.</param>
/// <param name="Timestamp">When it was written.</param>
/// <param name="Deleted">Whether it was a deletion.</param>
/// <param name="Field">The field of a map; empty otherwise.</param>
/// <param name="ContentType">Media type; empty for none.</param>
/// <param name="Value">The bytes.</param>
[GenerateSerializer, Immutable, Alias("graindb.conflict-loser")]
public sealed record ConflictLoser(
    [property: Id(0)] Dot Dot,
    [property: Id(1)] Timestamp Timestamp,
    [property: Id(2)] bool Deleted,
    [property: Id(3)] ReadOnlyMemory<byte> Field,
    [property: Id(4)] string ContentType,
    [property: Id(5)] ReadOnlyMemory<byte> Value
);

/// <summary>
/// A resolved conflict of concurrent writes. Each replica that saw it records it, perhaps with different losers.
/// </summary>
/// <param name="Key">The user's key.</param>
/// <param name="Resolution">How it was resolved.</param>
/// <param name="Winner">The write that won. Key and winner identify the conflict.</param>
/// <param name="Losers">The values that lost, in order of their dots.</param>
/// <param name="At">
/// When it was resolved: the timestamp of the write that resolved it, which is the same on all replicas.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.conflict-record")]
public sealed record ConflictRecord(
    [property: Id(0)] ReadOnlyMemory<byte> Key,
    [property: Id(1)] ConflictResolution Resolution,
    [property: Id(2)] Dot Winner,
    [property: Id(3)] IReadOnlyList<ConflictLoser> Losers,
    [property: Id(4)] Timestamp At
);
