using GrainDb.Engine.Jobs;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;

namespace GrainDb.Engine.Wiring;

/// <summary>
/// One node of the database. A silo and the simulator run this same class. The host opens the storage and the
/// hints, starts the replicas and then the <see cref="Loops"/>, and passes all calls to the parts.
/// </summary>
internal sealed class Node : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();

    public Node(NodeEnvironment host)
    {
        // Leaders report to recovery, and recovery calls leaders. No leader exists before the constructor has ended.
        Reports = new(range => Requests!.Regions.UnreachableRegionOf(range), () => Requests!.Recovery, host.Scheduler);
        var dispatcher = new EnvelopeDispatcher(this, host.Nodes, host.Profiler, host.Log<EnvelopeDispatcher>());
        Mail = new(
            new(host.Settings.Name, host.Carrier, dispatcher, host.Bounds.Mail, host.Scheduler, host.Secrets, host.Time)
        );
        Replicas = new(host, host.Taps.Recovery(Reports), Mail, name =>
            Control!.View.Current?.FindKeyspace(name)?.Keyspace
        );
        Control = new(host, Replicas, Mail);
        Reads = new(host.Nodes, Replicas.Strong, Control.View);
        Requests = new(host, Replicas, Control, Reads);
        Queries = new(host, Replicas, Control, Requests);
        Partitions = new(host, Replicas, Control, Mail);
        Moves = new(host, Replicas, Control);
        Colocation = new(host, Replicas, Control, Requests);
        Repairs = new(host, Replicas, Control, Requests);
        Maintenance = new(host, Replicas, Control, Partitions);
        Topology = new(host, Replicas, Control, Moves);
        Backups = new(host, Control, Requests, Partitions, Moves, _stopping.Token);

        Endpoint = new(host, Replicas, Repairs.Filling, Queries.Indexers);
        Acceptors = new(host.Nodes, Replicas.Strong, Replicas.Turns, Control.View, host.Time);

        IJob[] jobs = [Control.KeyspaceJob, .. Moves.Jobs, .. Repairs.Jobs];
        Loops =
        [
            new LeaderTicks(Replicas.Strong, host.Replication, host.Time, host.Log<LeaderTicks>()),
            new JournalUpkeep(
                Replicas.Storage,
                Replicas.Turns,
                host.Scheduler,
                host.Secrets,
                host.Time,
                host.Log<JournalUpkeep>()
            ),
            new SlotUpkeep(Replicas.Storage, host.Scheduler, host.Time, host.Log<SlotUpkeep>()),
            new TransactionRecoveries(
                Reports,
                Requests.Recovery,
                Requests.Coordinators,
                host.Time,
                host.Log<TransactionRecoveries>()
            ),
            new LeaseSupervisor(
                host.Settings,
                Control.View,
                Replicas.Local,
                Requests.LeaseRanges,
                host.Time,
                host.Log<LeaseSupervisor>()
            ),
            Repairs.Fencing,
            .. Queries.Loops,
            .. Partitions.Loops,
            .. Moves.Loops,
            .. Maintenance.Loops,
            .. Topology.Loops,
            .. Backups.Loops,
            .. jobs.Select(job => new JobDriver(job, host.Nodes, Control.Catalog, host.Control, host.Time, host.Logs)),
            Colocation.Loop,
        ];
    }

    public RecoveryReports Reports { get; }

    public Mailbox Mail { get; }

    public ReplicaParts Replicas { get; }

    public ControlParts Control { get; }

    public RequestParts Requests { get; }

    public QueryParts Queries { get; }

    public PartitionParts Partitions { get; }

    public MoveParts Moves { get; }

    public ColocationParts Colocation { get; }

    public RepairParts Repairs { get; }

    public MaintenanceParts Maintenance { get; }

    public TopologyParts Topology { get; }

    public BackupParts Backups { get; }

    public NodeEndpoint Endpoint { get; }

    public AcceptorCalls Acceptors { get; }

    public ReplicaReads Reads { get; }

    public IReadOnlyList<BackgroundLoop> Loops { get; }

    /// <summary>Call it when the data directory is open, before the first call of another node.</summary>
    public void StartReplicas()
    {
        Replicas.Strong.Start();
        Replicas.Eventual.Start();
    }

    /// <summary>Call it when the <see cref="Loops"/> stop. It cancels a backup or restore that runs here.</summary>
    public Task StopWorkAsync() => _stopping.CancelAsync();

    /// <summary>Call it after the last call, and before the data directory is closed.</summary>
    public Task StopReplicasAsync(CancellationToken cancellationToken)
    {
        Requests.Resolutions.Stop();
        return Task.WhenAll(
            Replicas.Eventual.StopAsync(cancellationToken),
            Replicas.Strong.StopAsync(cancellationToken)
        );
    }

    public void Dispose()
    {
        Requests.Dispose();
        Backups.Dispose();
        _stopping.Dispose();

        foreach (var loop in Loops)
            loop.Dispose();
    }
}
