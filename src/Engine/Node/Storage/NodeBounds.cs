using GrainDb.Engine.Routing;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Storage;

/// <summary>
/// Sizes and pauses that no setting changes. The simulator shrinks them, so that a short run reaches them.
/// </summary>
internal sealed record NodeBounds
{
    public static readonly NodeBounds Default = new();

    public RangeCapacity Capacity { get; init; } = RangeCapacity.Default;

    public RunSizes RunSizes { get; init; } = RunSizes.Default;

    /// <summary>The usual size of the blocks of checkpoints and snapshots.</summary>
    public int CheckpointBlockBytes { get; init; } = RangeReplicaOptions.DefaultCheckpointBlockBytes;

    /// <summary>Decisions that the node may have to send at a time.</summary>
    public int MaxResolutions { get; init; } = ResolutionQueue.DefaultMaxWaiting;

    /// <inheritdoc cref="CatalogCache.MaxScannedRows"/>
    public int MaxScannedCatalogRows { get; init; } = CatalogCache.DefaultMaxScannedRows;

    /// <summary>The keys that one lease may have.</summary>
    public int MaxLeaseKeys { get; init; } = LeaseLimits.MaxKeys;

    public TimeSpan PauseBetweenReopenings { get; init; } = ReplicaLife.DefaultReopeningPause;

    public TimeSpan PauseBetweenRebuilds { get; init; } = ReplicaLife.DefaultRebuildPause;

    public IndexSizes IndexSizes { get; init; } = new();

    /// <summary>A request with so many writes waits for its indexes.</summary>
    public int BulkWrites { get; init; } = 100;

    /// <inheritdoc cref="QueryLimits.MaxSortedMatches"/>
    public int MaxSortedMatches { get; init; } = QueryLimits.MaxSortedMatches;

    /// <summary>
    /// After so many misses a first page may leave the index of its order. A query samples half as many entries of each
    /// index before it begins. At least 2.
    /// </summary>
    public int MissesBeforeChange { get; init; } = 2_000;

    public JournalSizes Journal { get; init; } = JournalSizes.Default;

    public MailOptions Mail { get; init; } = MailOptions.Default;
}
