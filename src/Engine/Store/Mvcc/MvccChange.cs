using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>A version as a change of its key.</summary>
/// <param name="Key">The routing key. Its memory is immutable and stays valid.</param>
/// <param name="Version">The version. It may be a tombstone.</param>
/// <param name="Previous">
/// The timestamp of the previous version, if a reader just below the change finds a value in it; otherwise zero. So it
/// does not depend on how much garbage was collected.
/// </param>
internal readonly record struct MvccChange(ReadOnlyMemory<byte> Key, MvccVersion Version, Timestamp Previous)
{
    /// <summary>
    /// Whether the version <see cref="Previous"/> expired. <see cref="Version"/> is then a tombstone at the expiry,
    /// which the store does not contain.
    /// </summary>
    public bool IsExpiry { get; init; }

    /// <summary>The size of key and value in bytes.</summary>
    public int Bytes => Key.Length + Version.Value.Length;
}
