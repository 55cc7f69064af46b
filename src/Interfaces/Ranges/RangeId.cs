using System.Globalization;

namespace GrainDb.Interfaces.Ranges;

/// <summary>The id of a range. Never reused.</summary>
/// <param name="Value">The number.</param>
[GenerateSerializer, Immutable, Alias("graindb.rangeid")]
public readonly record struct RangeId([property: Id(0)] long Value)
{
    /// <summary>Range 0, the catalog. It stores keyspaces, range descriptors and topology.</summary>
    public static readonly RangeId Meta;

    /// <summary>The number in decimal.</summary>
    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}
