namespace GrainDb.Interfaces.Eventual;

/// <summary>Asks for a page of all states of a replica, by leaf of the hash tree and then by key.</summary>
/// <param name="Replica">Incarnation of the intended replica.</param>
/// <param name="Configuration">Version of the partition configuration that the sender uses.</param>
/// <param name="After">The last key of the previous page; empty for the first page.</param>
[GenerateSerializer, Immutable, Alias("graindb.states-export")]
public sealed record StatesExport(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] long Configuration,
    [property: Id(2)] ReadOnlyMemory<byte> After
)
{
    /// <summary>The most keys of the page; 0 for as many as fit. Nodes of 0.7.0 ignore it.</summary>
    [Id(3)]
    public int MaxKeys { get; init; }

    /// <summary>
    /// Asks only for these keys, which are in the order of a page; null for all. Nodes of 0.7.0 must not get it.
    /// </summary>
    [Id(4)]
    public ReadOnlyMemory<byte>[]? Keys { get; init; }
}

/// <summary>Answer to <see cref="StatesExport"/>.</summary>
/// <param name="Items">The states. Only the last page can be empty.</param>
/// <param name="IsLast">Whether no other key follows.</param>
/// <param name="Counts">
/// Whether the answer counts for a quorum: the replica exists, is complete, and knows no newer configuration.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.states-page")]
public sealed record StatesPage(
    [property: Id(0)] KeyState[] Items,
    [property: Id(1)] bool IsLast,
    [property: Id(2)] bool Counts
)
{
    /// <summary>The answer of a replica that cannot be read.</summary>
    public static StatesPage Refused { get; } = new([], IsLast: true, Counts: false);

    /// <summary>The replica's epoch before it read the states; null from a node of 0.7.0.</summary>
    [Id(3)]
    public long? Epoch { get; init; }

    /// <summary>Its floor after it read them; null from a node of 0.7.0.</summary>
    [Id(4)]
    public long? Floor { get; init; }
}
