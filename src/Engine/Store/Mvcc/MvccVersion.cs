using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>A version of a key.</summary>
/// <param name="Timestamp">The commit timestamp.</param>
/// <param name="IsTombstone">
/// Whether the key was deleted. A tombstone has no expiry, and its value is not a value of the key.
/// </param>
/// <param name="ExpiresAt">
/// The value is absent from this timestamp on; <see cref="Timestamp.Zero"/> if it never expires.
/// </param>
/// <param name="Value">The value. Its memory is immutable and stays valid.</param>
internal readonly record struct MvccVersion(
    Timestamp Timestamp,
    bool IsTombstone,
    Timestamp ExpiresAt,
    ReadOnlyMemory<byte> Value
)
{
    /// <summary>
    /// Whether a reader at <paramref name="at"/> finds a value in this version, if it is the newest one up to that
    /// time.
    /// </summary>
    public bool IsLiveAt(Timestamp at) => !IsTombstone && (ExpiresAt.IsZero || ExpiresAt > at);
}
