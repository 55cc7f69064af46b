using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Records;

/// <summary>
/// A write of a prepared transaction. Its time to live begins at the commit timestamp, which is not known yet.
/// </summary>
/// <param name="Key">The routing key.</param>
/// <param name="IsTombstone">Whether the write deletes the key.</param>
/// <param name="LifeMilliseconds">The time to live; zero for none.</param>
/// <param name="Stored">
/// The stored value (<see cref="StoredValue"/>) without an origin; for a tombstone its writer, or empty.
/// </param>
internal readonly record struct PreparedWrite(
    ReadOnlyMemory<byte> Key,
    bool IsTombstone,
    long LifeMilliseconds,
    ReadOnlyMemory<byte> Stored
)
{
    /// <summary>An expiry that does not depend on the commit timestamp; zero for none.</summary>
    public Timestamp Expiry { get; init; }

    /// <summary>Returns the expiry for a commit timestamp; zero if the value never expires.</summary>
    public Timestamp ExpiresAt(Timestamp commit) =>
        LifeMilliseconds == 0 ? Expiry : commit.Add(TimeSpan.FromMilliseconds(LifeMilliseconds));
}
