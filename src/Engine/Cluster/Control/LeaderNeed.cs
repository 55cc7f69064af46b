namespace GrainDb.Engine.Control;

/// <summary>Why a node searches for a range's leader.</summary>
/// <param name="Reason">The cause of an election, if the search starts one.</param>
internal readonly record struct LeaderNeed(ElectionReason Reason)
{
    public static LeaderNeed OfRequest => new(ElectionReason.Request);

    /// <summary>A node that has answered that it does not lead.</summary>
    public string? Refusing { get; init; }

    /// <summary>A node that has not answered. It may still lead.</summary>
    public string? Silent { get; init; }
}
