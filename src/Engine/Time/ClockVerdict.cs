namespace GrainDb.Engine.Time;

/// <summary>The result of comparing the nodes' wall clocks.</summary>
/// <param name="Agreed">
/// The present time on which more than half of the nodes agree, within the maximum offset; null without such a
/// majority.
/// </param>
/// <param name="Offsets">How far each known wall clock is ahead of the median. This node comes first.</param>
/// <param name="Off">
/// The nodes whose clocks differ from the majority by more than the maximum offset. Empty without a majority.
/// </param>
internal sealed record ClockVerdict(
    DateTimeOffset? Agreed,
    IReadOnlyList<ClockOffset> Offsets,
    IReadOnlyList<ClockOffset> Off
)
{
    /// <summary>
    /// Whether the majority is missing only because too few nodes were heard: the clocks of those agree.
    /// </summary>
    public bool LacksAnswers { get; init; }

    /// <summary>Returns a node's offset if its wall clock is off, otherwise null.</summary>
    public ClockOffset? FindOff(string node) => Off.FirstOrDefault(offset => offset.Node == node);
}

/// <summary>How far a node's wall clock is ahead of the median of all.</summary>
/// <param name="Ahead">Negative if the clock is behind.</param>
internal sealed record ClockOffset(string Node, TimeSpan Ahead);
