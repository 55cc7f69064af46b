using GrainDb.Client;

namespace GrainDb.Server;

/// <summary>
/// Tells whether the node in this silo is ready. Grains and other services get it by dependency injection, as they get
/// the <see cref="GrainDbClient"/> that reads and writes through this node.
/// </summary>
public sealed class LocalDatabase
{
    private readonly SiloReadiness _readiness;

    internal LocalDatabase(SiloReadiness readiness) => _readiness = readiness;

    /// <summary>
    /// Completes when the node has joined the database. A new database waits for all bootstrap nodes, and for
    /// the restore of <see cref="GrainDbOptions.AwaitRestore"/>.
    /// </summary>
    public Task WaitUntilReadyAsync(CancellationToken cancellationToken = default) =>
        _readiness.WaitAsync(cancellationToken);

    /// <summary>Returns why the node cannot serve now, or null if it can.</summary>
    public Task<string?> WhyNotReadyAsync(CancellationToken cancellationToken = default) =>
        _readiness.WhyNotAsync(cancellationToken);
}
