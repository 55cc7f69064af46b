using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Interfaces.Recovery;

/// <summary>Asks a replica for a page of the versions that another replica of its range cannot read.</summary>
/// <param name="Range">The range.</param>
/// <param name="Replica">The replica that is asked.</param>
/// <param name="Gap">The versions.</param>
/// <param name="From">The page's first key.</param>
/// <param name="Applied">The replica must have applied this record.</param>
/// <param name="Threshold">It must have this GC threshold.</param>
[GenerateSerializer, Immutable, Alias("graindb.gap-request")]
public sealed record GapRequest(
    [property: Id(0)] RangeId Range,
    [property: Id(1)] Guid Replica,
    [property: Id(2)] KeyGap Gap,
    [property: Id(3)] byte[] From,
    [property: Id(4)] Lsn Applied,
    [property: Id(5)] Timestamp Threshold
);

/// <summary>Answer to <see cref="GapRequest"/>.</summary>
/// <param name="Versions">
/// A block of versions. Those outside the gap's times have no value: they tell that their key is live at the threshold.
/// </param>
/// <param name="Next">The first key of the next page; null for the last page.</param>
/// <param name="Applied">The last record that the replica had applied.</param>
/// <param name="Refusal">Why it has no answer; null if it has.</param>
[GenerateSerializer, Immutable, Alias("graindb.gap-page")]
public sealed record GapPage(
    [property: Id(0)] byte[] Versions,
    [property: Id(1)] byte[]? Next,
    [property: Id(2)] Lsn Applied,
    [property: Id(3)] string? Refusal
);
