namespace GrainDb.Interfaces.Queries;

/// <summary>An index of a strong keyspace.</summary>
/// <param name="Name">Follows the rules for names of keyspaces.</param>
/// <param name="Prefix">It has the keys that begin so.</param>
/// <param name="Suffix">They must also end so.</param>
/// <param name="Fields">Its fields, as a JSON array.</param>
[GenerateSerializer, Immutable, Alias("graindb.index-definition")]
public sealed record IndexDefinition(
    [property: Id(0)] string Name,
    [property: Id(1)] byte[] Prefix,
    [property: Id(2)] byte[] Suffix,
    [property: Id(3)] string Fields
)
{
    /// <summary>With a new value the index is built anew.</summary>
    [Id(4)]
    public Guid Build { get; init; }
}
