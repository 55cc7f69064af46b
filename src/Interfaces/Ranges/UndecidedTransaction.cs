using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Ranges;

/// <summary>
/// A transaction that is prepared in a range, and keeps its keys locked there until its anchor answers.
/// </summary>
/// <param name="Id">The transaction.</param>
/// <param name="Age">How long ago it was prepared.</param>
/// <param name="Anchor">The range that decides it.</param>
/// <param name="IsAnchorReachable">
/// False if the anchor needs a region of which no node answers the range's leader.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.undecided-transaction")]
public sealed record UndecidedTransaction(
    [property: Id(0)] TransactionId Id,
    [property: Id(1)] TimeSpan Age,
    [property: Id(2)] RangeId Anchor,
    [property: Id(3)] bool IsAnchorReachable
)
{
    /// <summary>The home of the anchor; null if it is not known.</summary>
    [Id(4)]
    public string? AnchorRegion { get; init; }
}
