using GrainDb.Engine.Maintenance;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;

namespace GrainDb.Grains.Node;

/// <summary>Settings of a node's storage. The defaults suit a server; tests use smaller values.</summary>
public sealed class StorageOptions : IStorageSettings
{
    /// <summary>The default of <see cref="CheckpointBytesPerSecond"/>.</summary>
    public const long DefaultCheckpointBytesPerSecond = 24 << 20;

    /// <summary>About the heap of a node without data.</summary>
    private const long EmptyNodeBytes = 96 << 20;

    /// <summary>About what a further node in the process adds, mostly for the counters of its dashboard.</summary>
    private const long FurtherNodeBytes = 32 << 20;

    /// <summary>A range without requests for this long is unloaded after a checkpoint.</summary>
    public TimeSpan UnloadIdleAfter { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The memory for data. From 70 % on the node writes versions to disk; if that does not help, it refuses writes.
    /// The default is half of what the process may use, after 96 MiB for the node itself.
    /// </summary>
    public long MemoryBudgetBytes { get; set; } = DefaultBudgetOf(nodes: 1);

    /// <summary>How often the node checks for due checkpoints and idle ranges.</summary>
    public TimeSpan MaintenanceInterval { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Garbage is collected ten times per retention, but not more often than this.</summary>
    public TimeSpan ShortestCollectionInterval { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The rate of due checkpoints for all replicas together. It rises with the rate of logging
    /// (<see cref="CheckpointRate"/>). Checkpoints that a caller waits for are written at full speed.
    /// </summary>
    public long CheckpointBytesPerSecond { get; set; } = DefaultCheckpointBytesPerSecond;

    /// <summary>Settings of the logs.</summary>
    public WalOptions Wal { get; set; } = WalOptions.Default;

    /// <summary>How much may wait for a flush, per range.</summary>
    public GroupCommitOptions GroupCommit { get; set; } = GroupCommitOptions.Default;

    /// <summary>The memory for requests that are under way, beside <see cref="MemoryBudgetBytes"/>.</summary>
    internal long TransitBytes => MemoryBudgetBytes / 4;

    long IStorageSettings.TransitBytes => TransitBytes;

    /// <summary>Every block of every run is checked once in this time.</summary>
    internal TimeSpan ScrubInterval { get; set; } = TimeSpan.FromDays(7);

    /// <summary>Tests of whole programs choose it with a variable, which only a Debug build reads.</summary>
    internal RunUse RunUse { get; set; } =
#if DEBUG
        Enum.Parse<RunUse>(Environment.GetEnvironmentVariable("GRAINDB_TESTS_RUNS") ?? nameof(RunUse.WhenNeeded));
#else
        RunUse.WhenNeeded;
#endif

    TimeSpan IStorageSettings.ScrubInterval => ScrubInterval;

    RunUse IStorageSettings.RunUse => RunUse;

    internal StorageOptions Copy() => (StorageOptions)MemberwiseClone();

    /// <summary>The memory for the data of so many nodes together, which run in this process.</summary>
    internal static long DefaultBudgetOf(int nodes)
    {
        var limit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        return Math.Max((limit - EmptyNodeBytes - ((nodes - 1) * FurtherNodeBytes)) / 2, limit / 8);
    }
}
