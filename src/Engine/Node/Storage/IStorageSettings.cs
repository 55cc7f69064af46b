using GrainDb.Engine.Replication;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Storage;

/// <summary>The settings of a node's storage. <c>StorageOptions</c> describes them.</summary>
internal interface IStorageSettings
{
    TimeSpan UnloadIdleAfter { get; }

    long MemoryBudgetBytes { get; }

    long TransitBytes { get; }

    TimeSpan MaintenanceInterval { get; }

    TimeSpan ShortestCollectionInterval { get; }

    long CheckpointBytesPerSecond { get; }

    WalOptions Wal { get; }

    GroupCommitOptions GroupCommit { get; }

    TimeSpan ScrubInterval { get; }

    RunUse RunUse { get; }
}
