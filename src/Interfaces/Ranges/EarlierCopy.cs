using GrainDb.Interfaces.Replicas;

namespace GrainDb.Interfaces.Ranges;

/// <summary>A replica of another range that had a range's keys before a split or a forced failover.</summary>
/// <param name="Range">The range that was split or replaced.</param>
/// <param name="Replica">Its replica.</param>
[GenerateSerializer, Immutable, Alias("graindb.earlier-copy")]
public sealed record EarlierCopy([property: Id(0)] RangeId Range, [property: Id(1)] ReplicaDescriptor Replica);
