namespace GrainDb.Interfaces.Nodes;

/// <summary>The clocks of a node at one moment.</summary>
/// <param name="Wall">The wall clock of its machine.</param>
/// <param name="Timestamps">
/// The time that its timestamps follow. It differs only while the wall clock is wrong, or soon after it was corrected.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.clock-reading")]
public sealed record ClockReading([property: Id(0)] DateTimeOffset Wall, [property: Id(1)] DateTimeOffset Timestamps);
