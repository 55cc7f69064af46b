using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>One value of a key, as a write left it.</summary>
/// <param name="Dot">The write.</param>
/// <param name="Timestamp">When it was written. Later than every value that the write superseded.</param>
/// <param name="IsTombstone">
/// Whether the write deleted the key. The tombstone of a data type still contains what was deleted.
/// </param>
/// <param name="ExpiresAt">The value is absent from this timestamp on; zero if it never expires.</param>
/// <param name="Stored">
/// The media type and the value (<see cref="Records.StoredValue"/>), or the state of a data type.
/// </param>
internal sealed record Sibling(
    Dot Dot,
    Timestamp Timestamp,
    bool IsTombstone,
    Timestamp ExpiresAt,
    ReadOnlyMemory<byte> Stored
)
{
    /// <summary>Whether readers see the value at this time.</summary>
    public bool IsVisibleAt(Timestamp now) => !IsTombstone && !IsExpiredAt(now);

    /// <summary>Whether the value has expired at this time.</summary>
    public bool IsExpiredAt(Timestamp now) => !ExpiresAt.IsZero && ExpiresAt <= now;

    /// <inheritdoc/>
    public bool Equals(Sibling? other) =>
        other is not null
        && Dot == other.Dot
        && Timestamp == other.Timestamp
        && IsTombstone == other.IsTombstone
        && ExpiresAt == other.ExpiresAt
        && Stored.Span.SequenceEqual(other.Stored.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Dot, Timestamp, IsTombstone, ExpiresAt, Stored.Length);

    /// <summary>The dot, the timestamp, and whether it is a deletion.</summary>
    public override string ToString() => $"{Dot}{(IsTombstone ? " deleted" : "")} @{Timestamp}";
}
