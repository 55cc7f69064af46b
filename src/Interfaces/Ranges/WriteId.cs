using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Ranges;

/// <summary>
/// The id of one write, the same in all its attempts; never reused. The range logs it with the write.
/// </summary>
/// <param name="Issued">When the node got the write. Its clock gives no timestamp twice.</param>
/// <param name="Sender">A random number that the node draws when it starts.</param>
[GenerateSerializer, Immutable, Alias("graindb.write-id")]
public readonly record struct WriteId([property: Id(0)] Timestamp Issued, [property: Id(1)] ulong Sender)
{
    /// <summary>No id.</summary>
    public static readonly WriteId None;

    /// <summary>Whether this is <see cref="None"/>.</summary>
    public bool IsNone => Issued.IsZero;
}
