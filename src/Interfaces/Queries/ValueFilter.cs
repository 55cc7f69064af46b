namespace GrainDb.Interfaces.Queries;

/// <summary>What a query wants of the rows of a scan. Only JSON values pass.</summary>
/// <param name="Suffix">The key ends so.</param>
/// <param name="Where">A valid condition as JSON; null for none.</param>
/// <param name="CountOnly">Whether to count the matches, and return none.</param>
/// <param name="MaxKeys">The page ends after so many keys, matching or not.</param>
[GenerateSerializer, Immutable, Alias("graindb.value-filter")]
public sealed record ValueFilter(
    [property: Id(0)] byte[] Suffix,
    [property: Id(1)] byte[]? Where,
    [property: Id(2)] bool CountOnly,
    [property: Id(3)] int MaxKeys
)
{
    /// <summary>Always true, because nodes of 0.7.0 take false for the dialect of 0.4.0.</summary>
    [Id(4)]
    public bool IsAfter040 { get; init; } = true;

    /// <summary>Asks for a digest with the first positions of an order.</summary>
    [Id(5)]
    public OrderWindow? Order { get; init; }

    /// <summary>Asks for a digest with the groups of this field, which is JSON.</summary>
    [Id(6)]
    public byte[]? GroupBy { get; init; }

    /// <summary>Asks for a digest with the sums of this field, which is JSON.</summary>
    [Id(7)]
    public byte[]? Sum { get; init; }

    /// <summary>Asks for a digest with the entries of an index.</summary>
    [Id(8)]
    public WantedEntries? Entries { get; init; }

    /// <summary>
    /// Whether JSON passes with any media type and with a byte-order mark, as a typed read takes it. Only when all
    /// nodes know 0.8.0.
    /// </summary>
    [Id(9)]
    public bool IsLenient { get; init; }
}

/// <summary>What the build of an index wants of a page of keys.</summary>
/// <param name="Fields">Those of the index, as JSON.</param>
/// <param name="Count">The page ends at the first key after so many entries.</param>
[GenerateSerializer, Immutable, Alias("graindb.wanted-entries")]
public sealed record WantedEntries([property: Id(0)] string Fields, [property: Id(1)] int Count)
{
    /// <summary>Whether the keys have their other entries already, and need only the lenient ones.</summary>
    [Id(2)]
    public bool OnlyLenient { get; init; }
}

/// <summary>The work of one page of a query.</summary>
/// <param name="Keys">The keys that it passed.</param>
/// <param name="Examined">The values that it read.</param>
/// <param name="Matched">Those that match.</param>
[GenerateSerializer, Immutable, Alias("graindb.query-figures")]
public readonly record struct QueryFigures(
    [property: Id(0)] int Keys,
    [property: Id(1)] int Examined,
    [property: Id(2)] int Matched
)
{
    /// <summary>The values that it read and that are no JSON.</summary>
    [Id(3)]
    public int PassedOver { get; init; }

    internal QueryFigures Plus(QueryFigures other) =>
        new(Keys + other.Keys, Examined + other.Examined, Matched + other.Matched)
        {
            PassedOver = PassedOver + other.PassedOver,
        };
}
