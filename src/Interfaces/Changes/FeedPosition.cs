using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Changes;

/// <summary>
/// A position in a change feed. A feed is ordered by version, then by routing key. If <see cref="Delivered"/> is zero,
/// the feed has delivered all changes at or below <see cref="Timestamp"/>. Else it has delivered all changes below it,
/// and the first <see cref="Delivered"/> changes at it. A position does not name ranges, so it stays valid when
/// leaders, nodes or ranges change.
/// </summary>
/// <param name="Timestamp">A version, or a timestamp up to which the feed is complete.</param>
/// <param name="Delivered">
/// Number of delivered changes at <paramref name="Timestamp"/> if others at it remain; else zero.
/// </param>
/// <param name="Incarnation">
/// The id of the keyspace's first range. It distinguishes the keyspace from an earlier one of the same name. Zero when
/// not known.
/// </param>
public readonly record struct FeedPosition(Timestamp Timestamp, int Delivered, long Incarnation)
{
    /// <summary>The feed has delivered all changes at or below this.</summary>
    public Timestamp CompleteUpTo => Delivered == 0 ? Timestamp : Timestamp.Previous;
}
