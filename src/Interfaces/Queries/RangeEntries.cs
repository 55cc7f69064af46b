using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Queries;

/// <summary>Entries of an index that is being built, for one range. Nodes of 0.7.0 do not know it.</summary>
/// <param name="Keys">At least one key, in ascending order. Each follows its length (2 bytes, little-endian).</param>
/// <param name="At">The timestamp of the entries: the version of the row of progress that announces them.</param>
/// <param name="Generation">Generation of the descriptor by which the request was routed.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-entries")]
public sealed record RangeEntries(
    [property: Id(0)] ReadOnlyMemory<byte> Keys,
    [property: Id(1)] Timestamp At,
    [property: Id(2)] long Generation
);
