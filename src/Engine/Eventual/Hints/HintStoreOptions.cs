using GrainDb.Engine.Memory;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Eventual;

/// <summary>How one node keeps hints.</summary>
/// <param name="Directory">Its own directory.</param>
/// <param name="Incarnation">Identity of the log; drawn when it is created.</param>
/// <param name="Wal">Log settings.</param>
/// <param name="GroupCommit">Bounds of what may wait for a flush.</param>
internal sealed record HintStoreOptions(
    string Directory,
    Guid Incarnation,
    WalOptions Wal,
    GroupCommitOptions GroupCommit
)
{
    /// <summary>The default of <see cref="MaxBytes"/>.</summary>
    public const long DefaultMaxBytes = 128 << 20;

    /// <summary>The most memory that the hints for one replica take.</summary>
    public long MaxTargetBytes { get; init; } = 32 << 20;

    /// <summary>The most memory that all hints take.</summary>
    public long MaxBytes { get; init; } = DefaultMaxBytes;

    /// <summary>The guard of the node's memory.</summary>
    public MemoryGuard Memory { get; init; } = MemoryGuard.Unlimited;

    /// <summary>How long a hint is kept. Comparisons bring a replica what it has missed before that.</summary>
    public TimeSpan MaxAge { get; init; } = TimeSpan.FromHours(3);
}
