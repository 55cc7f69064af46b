using GrainDb.Engine.State;

namespace GrainDb.Engine.Storage;

/// <summary>The settings of a node that the engine reads. <c>NodeOptions</c> describes them.</summary>
internal interface INodeSettings
{
    string Name { get; }

    string Region { get; }

    bool IsWitness { get; }

    double Weight { get; }

    string DataDirectory { get; }

    IReadOnlyList<string> BootstrapNodes { get; }

    /// <summary>The <c>CatalogRow.AwaitedNodes</c> of a database that this node creates.</summary>
    int? AwaitedNodes { get; }

    string? HttpEndpoint { get; }

    IdempotencyBounds Idempotency { get; }

    TimeSpan BalanceAfter { get; }

    int MaxValueBytes { get; }

    TimeSpan DeadNodeTimeout { get; }

    long MaxRangeBytes { get; }

    double SplitAboveCores { get; }

    TimeSpan SplitAfter { get; }

    string? BackupDirectory { get; }

    TimeSpan? BackupEvery { get; }

    TimeSpan BackupFullEvery { get; }

    TimeSpan BackupKeep { get; }

    long BackupBytesPerSecond { get; }

    string? S3Endpoint { get; }

    string? S3Region { get; }

    string? S3Encryption { get; }
}
