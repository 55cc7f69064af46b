using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// The position of a walk over changes: it continues at the first version that is not before this one.
/// </summary>
/// <param name="Key">The routing key.</param>
/// <param name="Timestamp">The timestamp of the version.</param>
internal readonly record struct ChangeCursor(byte[] Key, Timestamp Timestamp)
{
    /// <summary>The position at the beginning of an interval of keys.</summary>
    public static ChangeCursor AtStart(byte[] start) => new(start, Timestamp.Max);
}
