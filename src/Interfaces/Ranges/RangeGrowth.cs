using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Ranges;

/// <summary>
/// What a range must know of the empty ranges before it, whose intervals it has taken. These are its lowest keys. It
/// has none of their past.
/// </summary>
/// <param name="End">The first routing key above these intervals.</param>
/// <param name="EmptyFrom">
/// The latest GC threshold of those ranges. Their keys are not readable below this timestamp.
/// </param>
/// <param name="SealedAt">
/// When the last of those ranges ended. It is above everything that they have let be read.
/// </param>
/// <param name="FirstStart">Where the range began when it was created.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-growth")]
public sealed record RangeGrowth(
    [property: Id(0)] byte[] End,
    [property: Id(1)] Timestamp EmptyFrom,
    [property: Id(2)] Timestamp SealedAt,
    [property: Id(3)] byte[] FirstStart
)
{
    /// <summary>Whether a routing key of the range lies in one of the intervals that it has taken.</summary>
    public bool Covers(ReadOnlySpan<byte> routingKey) => routingKey.SequenceCompareTo(End) < 0;
}
