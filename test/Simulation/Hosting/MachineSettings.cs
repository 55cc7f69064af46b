using GrainDb.Engine.Backups;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Simulation.Backups;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Hosting;

/// <summary>The settings of a simulated node.</summary>
internal sealed class MachineSettings(string name, string region, Profile profile) : INodeSettings, IStorageSettings
{
    public string Name => name;

    public string Region => region;

    public bool IsWitness => false;

    public double Weight => 1;

    public int? AwaitedNodes => null;

    public string? HttpEndpoint => null;

    public string DataDirectory { get; init; } = "/data";

    public IReadOnlyList<string> BootstrapNodes { get; init; } =
    [.. Enumerable.Range(0, profile.CatalogVoters).Select(Machine.NameOf)];

    public IdempotencyBounds Idempotency => profile.Idempotency.Bounds;

    public TimeSpan BalanceAfter => profile.BalanceAfter;

    public int MaxValueBytes => 4096;

    public TimeSpan DeadNodeTimeout => profile.DeadNodeTimeout;

    public long MaxRangeBytes => profile.MaxRangeBytes;

    public double SplitAboveCores => 1;

    public TimeSpan SplitAfter => TimeSpan.FromSeconds(1);

    /// <summary>Change it only while the node is down.</summary>
    public NodeBackupSettings? Backups { get; set; }

    public string? BackupDirectory => Backups?.Directory;

    public TimeSpan? BackupEvery => Backups?.Schedule?.Every;

    public TimeSpan BackupFullEvery => Backups?.Schedule?.FullEvery ?? BackupSchedule.DefaultFullEvery;

    public TimeSpan BackupKeep => Backups?.Schedule?.Keep ?? BackupSchedule.DefaultKeep;

    public long BackupBytesPerSecond => profile.Backups?.BytesPerSecond ?? 1;

    public string? S3Endpoint => null;

    public string? S3Region => null;

    public string? S3Encryption => null;

    public TimeSpan UnloadIdleAfter => profile.UnloadIdleAfter;

    public long MemoryBudgetBytes => long.MaxValue;

    public long TransitBytes => long.MaxValue;

    public TimeSpan MaintenanceInterval => TimeSpan.FromSeconds(profile.MergesRanges ? 0.25 : 1);

    public TimeSpan ShortestCollectionInterval => TimeSpan.FromSeconds(profile.MergesRanges ? 0.25 : 30);

    /// <summary>So high that no checkpoint pauses, which would take real time.</summary>
    public long CheckpointBytesPerSecond => 1L << 40;

    public WalOptions Wal => profile.Wal;

    public GroupCommitOptions GroupCommit => profile.GroupCommit;

    public TimeSpan ScrubInterval => TimeSpan.FromDays(7);

    public RunUse RunUse => profile.HasRuns ? RunUse.WhenNeeded : RunUse.Never;
}
