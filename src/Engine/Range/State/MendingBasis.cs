using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>The moment of a replica at which it fills gaps, its own or a peer's.</summary>
/// <param name="Applied">Its last applied record.</param>
/// <param name="Threshold">
/// It has collected nothing above this, and nothing will read below. An unfinished split holds it back.
/// </param>
/// <param name="GivenUp">What it has not erased yet, oldest first.</param>
internal sealed record MendingBasis(Lsn Applied, Timestamp Threshold, GivenUpKeys[] GivenUp)
{
    public KeyGap[] GivenUpGaps => [.. GivenUp.SelectMany(keys => keys.Gaps)];
}
