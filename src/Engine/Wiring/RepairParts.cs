using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Damage;
using GrainDb.Engine.Jobs.Recovery;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Maintenance;
using GrainDb.Engine.Outcomes;

namespace GrainDb.Engine.Wiring;

/// <summary>
/// The jobs that follow a loss: forced failovers, recovery, mending runs, and the sweep for lost leases.
/// </summary>
internal sealed class RepairParts
{
    public RepairParts(NodeEnvironment host, ReplicaParts replicas, ControlParts control, RequestParts requests)
    {
        var (nodes, leaders, store, time) = (host.Nodes, replicas.Leaders, replicas.Store, host.Time);
        var (catalog, elections) = (control.Catalog, control.Elections);
        Surveys = new(nodes, store, leaders, catalog);
        Remains = new(nodes, store, catalog);
        Failover = new(catalog, control.Requests, nodes, host.Clock, host.Control, time, host.Log<ForcedFailover>());
        Recovery = new(nodes, catalog, control.Requests, host.Clock, host.Control, time, host.Log<RangeRecovery>());
        LostWrites = new(
            control.View,
            control.Requests,
            control.Keyspaces,
            requests.SystemTransactions,
            requests.Keys,
            time
        );
        Damaged = new(nodes, store, leaders, catalog, elections, time, host.Log<DamagedReplicas>());
        Damage = new(nodes, catalog, control.Requests, elections, host.Clock, time, host.Log<DamagedReplicas>());
        Filling = new(nodes, store, catalog, elections, host.Log<ReplacedReplicas>());
        Fencing = new(
            store,
            control.View,
            control.Fence,
            requests.Resolutions,
            Filling,
            time,
            host.Log<FailoverDriver>()
        );
        Jobs =
        [
            Filling,
            new ReplacedReplicas(nodes, store, catalog, Filling, LostWrites, host.Log<ReplacedReplicas>()),
            new BackupCleanUp(nodes, catalog, host.DatabaseTime, host.Log<BackupCleanUp>()),
            new LeaseSweeps(
                nodes,
                catalog,
                new LeasedKeys(control.Router),
                requests.LeaseRanges,
                time,
                host.Log<LeaseSweeps>()
            ),
            Damaged,
        ];
    }

    public FailoverSurveys Surveys { get; }

    public RemainsSurveys Remains { get; }

    public ForcedFailover Failover { get; }

    public RangeRecovery Recovery { get; }

    public LostWriteStore LostWrites { get; }

    public DamagedReplicas Damaged { get; }

    public RangeDamage Damage { get; }

    public SuccessorFilling Filling { get; }

    public FailoverDriver Fencing { get; }

    public IReadOnlyList<IJob> Jobs { get; }
}
