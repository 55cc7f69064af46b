using GrainDb.Engine.State;

namespace GrainDb.Engine.Storage;

/// <summary>
/// The settings of a node that the engine reads. <c>NodeOptions</c> describes them. An optional one has a default body,
/// so that the simulator names only what it varies.
/// </summary>
internal interface INodeSettings
{
    string Name { get; }

    string Region { get; }

    bool IsWitness => false;

    double Weight => 1;

    string DataDirectory { get; }

    IReadOnlyList<string> BootstrapNodes { get; }

    /// <summary>The <c>CatalogRow.AwaitedNodes</c> of a database that this node creates.</summary>
    int? AwaitedNodes => null;

    string? HttpEndpoint => null;

    IdempotencyBounds Idempotency { get; }

    TimeSpan BalanceAfter { get; }

    int MaxValueBytes { get; }

    TimeSpan DeadNodeTimeout { get; }

    long MaxRangeBytes { get; }

    double SplitAboveCores => 1;

    TimeSpan SplitAfter { get; }

    string? BackupDirectory { get; }

    TimeSpan? BackupEvery { get; }

    TimeSpan BackupFullEvery { get; }

    TimeSpan BackupKeep { get; }

    long BackupBytesPerSecond { get; }

    string? S3Endpoint => null;

    string? S3Region => null;

    string? S3Encryption => null;
}
