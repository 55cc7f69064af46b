using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Changes;

/// <summary>
/// A position in a change feed. A feed is ordered by version, then by routing key. If <see cref="Delivered"/> is zero,
/// the feed has delivered all changes at or below <see cref="Timestamp"/>. Else it has delivered all changes below it,
/// and the first <see cref="Delivered"/> changes at it. A position does not name ranges, so it stays valid when
/// leaders, nodes or ranges change. The expiries at a timestamp come before its commits, and are not counted:
/// <see cref="ExpiredKey"/> is the position among them.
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
    /// <summary>
    /// If not empty, the feed has delivered all changes below <see cref="Timestamp"/>, and at it only the expiries up
    /// to this routing key. Any number of keys can expire at once, so a count would make a reader pass them all again.
    /// </summary>
    public ReadOnlyMemory<byte> ExpiredKey { get; init; }

    /// <summary>The feed has delivered all changes at or below this.</summary>
    public Timestamp CompleteUpTo => Delivered == 0 && ExpiredKey.IsEmpty ? Timestamp : Timestamp.Previous;

    /// <summary>Whether both are the same position.</summary>
    public bool Equals(FeedPosition other) =>
        (Timestamp, Delivered, Incarnation) == (other.Timestamp, other.Delivered, other.Incarnation)
        && ExpiredKey.Span.SequenceEqual(other.ExpiredKey.Span);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = new HashCode();
        hash.Add((Timestamp, Delivered, Incarnation));
        hash.AddBytes(ExpiredKey.Span);
        return hash.ToHashCode();
    }
}
