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
);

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
}
