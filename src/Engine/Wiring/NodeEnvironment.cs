using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Jobs.Colocation;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Partitions;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Wiring;

/// <summary>All that a <see cref="Node"/> gets from its host, which is a silo or the simulator.</summary>
internal sealed record NodeEnvironment
{
    public required INodeSettings Settings { get; init; }

    public required IStorageSettings Storage { get; init; }

    public required ReplicationOptions Replication { get; init; }

    public required ControlOptions Control { get; init; }

    public required EventualOptions Eventual { get; init; }

    public required NodeBounds Bounds { get; init; }

    /// <summary>The machine's own clocks and timers.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>The time on which the nodes agree. <see cref="Clock"/> follows it.</summary>
    public required TimeProvider DatabaseTime { get; init; }

    /// <summary>Reads <see cref="DatabaseTime"/> without the lead that it keeps after clocks were set back.</summary>
    public required Func<DateTimeOffset> AgreedNow { get; init; }

    public required HybridLogicalClock Clock { get; init; }

    /// <summary>Names this run of the node as the membership does, so that the others notice a restart.</summary>
    public required string Instance { get; init; }

    public required IWalFileSystem Files { get; init; }

    /// <summary>The file system that has the directory for backups.</summary>
    public required IWalFileSystem BackupFiles { get; init; }

    /// <summary>Open the stores of backups that are no directories.</summary>
    public IEnumerable<BucketOpener> BucketOpeners { get; init; } = [];

    /// <summary>The system keyspaces that the host creates for sagas. Backups and restores wait for them.</summary>
    public IReadOnlyList<KeyspaceDescriptor> SagaKeyspaces { get; init; } = SystemKeyspaces.Later;

    /// <summary>The definitions that the host stores in every new database. A restore may replace them.</summary>
    public IEnumerable<SagaDefinition> BuiltInSagas { get; init; } = [];

    /// <summary>Null if nothing else in the process uses the data directory, before or after this node.</summary>
    public DirectoryOwnership? Ownership { get; init; }

    /// <summary>Ends the process for a reason: its data directory is lost to it for good.</summary>
    public required Action<string> EndProcess { get; init; }

    /// <summary>The membership, the calls to other nodes, threads and random numbers.</summary>
    public required INodes Nodes { get; init; }

    /// <summary>Carries the messages of a range's leader to its other replicas.</summary>
    public required Func<RangeId, IReplicaTransport> TransportOf { get; init; }

    public required IEnvelopeCarrier Carrier { get; init; }

    public required IEventualCarrier EventualCarrier { get; init; }

    /// <summary>The way to the grains of transactions; null if the host has none.</summary>
    public ITransactionFronts? Fronts { get; init; }

    /// <inheritdoc cref="CoordinatorContext.FormSagaWrites"/>
    public FormSagaWrites? FormSagaWrites { get; init; }

    /// <summary>Random numbers that nobody can guess, for the ids of transactions and leases.</summary>
    public required Func<ulong> Secrets { get; init; }

    /// <summary>
    /// Gets this node's requests per second, and returns the seconds of processor time that one of them has taken
    /// since the last call.
    /// </summary>
    public required Func<double, double> MeasureRequestCost { get; init; }

    public required HostProcessors Processors { get; init; }

    public required RequestProfiler Profiler { get; init; }

    public required ILoggerFactory Logs { get; init; }

    public required NodeTaps Taps { get; init; }

    public IScheduler Scheduler => Nodes.Scheduler;

    public ILogger<T> Log<T>() => Logs.CreateLogger<T>();
}
