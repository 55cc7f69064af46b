using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Interfaces.Nodes;

/// <summary>Answer of a bootstrap node to the node that forms the catalog.</summary>
/// <param name="Replica">Its replica; null when it refuses.</param>
/// <param name="Refusal">Why it refuses; null when it does not.</param>
[GenerateSerializer, Immutable, Alias("graindb.meta-replica-offer")]
public sealed record MetaReplicaOffer([property: Id(0)] Guid? Replica, [property: Id(1)] string? Refusal);

/// <summary>What a node knows of the database without asking other nodes.</summary>
/// <param name="DatabaseId">The database of its data directory; null before it has joined one.</param>
/// <param name="MetaRange">Its newest descriptor of the catalog.</param>
[GenerateSerializer, Immutable, Alias("graindb.meta-knowledge")]
public sealed record MetaKnowledge([property: Id(0)] Guid? DatabaseId, [property: Id(1)] RangeDescriptor MetaRange)
{
    /// <summary>
    /// Version of that descriptor; higher is newer. Zero if the node did not read it from the catalog.
    /// </summary>
    [Id(2)]
    public Timestamp AsOf { get; init; }

    /// <summary>The node's clocks.</summary>
    [Id(3)]
    public ClockReading? Clock { get; init; }

    /// <summary>
    /// At least as high as every timestamp that the node has issued or received.
    /// </summary>
    [Id(4)]
    public Timestamp Newest { get; init; }

    /// <summary>The newest format of records that the node reads. Zero from 0.3.0 and earlier.</summary>
    [Id(5)]
    public int RecordFormat { get; init; }
}
