using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>The limits of <see cref="MvccStore"/>.</summary>
internal static class MvccLimits
{
    /// <summary>
    /// The longest routing key in bytes: the user's key, and space for a prefix (at present eight bytes of hash).
    /// </summary>
    public const int MaxKeyBytes = KeyLimits.MaxKeyBytes + 1024;

    /// <summary>
    /// The largest value in bytes: the user's value, and space for the owner's data (its media type).
    /// </summary>
    public const int MaxValueBytes = KeyLimits.AbsoluteMaxValueBytes + 64 * 1024;

    /// <summary>
    /// The most keys or versions that one slice of a scan examines before it returns a resume key. So an
    /// interval full of tombstones holds the owner's lock for less than a millisecond.
    /// </summary>
    public const int MaxExaminedPerSlice = 16 * 1024;

    /// <summary>
    /// The most live bytes that one slice of garbage collection copies from sparse pages before it ends.
    /// </summary>
    public const int MaxMovedBytesPerSlice = 1024 * 1024;
}
