namespace GrainDb.Interfaces.Nodes;

/// <summary>Where a node has its data.</summary>
/// <param name="MemoryBytes">Memory that counts against the budget, without the block cache.</param>
/// <param name="BudgetBytes">The budget.</param>
/// <param name="CacheBytes">Memory of the block cache.</param>
/// <param name="RunBytes">The runs on disk of the replicas that are open.</param>
/// <param name="FreeDiskBytes">Free space on the volume of the data directory.</param>
/// <param name="CacheHits">Blocks of versions that requests have found in the cache since the node started.</param>
/// <param name="CacheMisses">Blocks that they have read from runs.</param>
/// <param name="WaitingMerges">Replicas whose merge is due and has not begun.</param>
/// <param name="DamagedReplicas">Open replicas with a damaged run.</param>
[GenerateSerializer, Immutable, Alias("graindb.storage-figures")]
public sealed record StorageFigures(
    [property: Id(0)] long MemoryBytes,
    [property: Id(1)] long BudgetBytes,
    [property: Id(2)] long CacheBytes,
    [property: Id(3)] long RunBytes,
    [property: Id(4)] long FreeDiskBytes,
    [property: Id(5)] long CacheHits,
    [property: Id(6)] long CacheMisses,
    [property: Id(7)] int WaitingMerges,
    [property: Id(8)] int DamagedReplicas
);
