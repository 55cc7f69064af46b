using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Recovery;

/// <summary>What the index of a run knows of versions that cannot be read.</summary>
/// <param name="FirstKey">No version has a lower routing key.</param>
/// <param name="Before">The versions of the first key are older than this.</param>
/// <param name="LastKey">The routing key of the last version.</param>
/// <param name="LastVersion">The timestamp of the last version, which is the oldest one of its key.</param>
/// <param name="Oldest">The lowest timestamp of all.</param>
/// <param name="Newest">The highest timestamp of all.</param>
/// <param name="Bytes">The bytes of their keys and values.</param>
/// <param name="Filter">A Bloom filter that has their keys, and others; empty if that cannot be read either.</param>
[GenerateSerializer, Immutable, Alias("graindb.key-gap")]
public sealed record KeyGap(
    [property: Id(0)] byte[] FirstKey,
    [property: Id(1)] Timestamp Before,
    [property: Id(2)] byte[] LastKey,
    [property: Id(3)] Timestamp LastVersion,
    [property: Id(4)] Timestamp Oldest,
    [property: Id(5)] Timestamp Newest,
    [property: Id(6)] long Bytes,
    [property: Id(7)] byte[] Filter
)
{
    /// <summary>When the version expires, if the gap is one value; otherwise zero.</summary>
    [Id(8)]
    public Timestamp ExpiresAt { get; init; }
}
