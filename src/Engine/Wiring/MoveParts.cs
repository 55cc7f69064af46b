using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Moves;
using GrainDb.Engine.Jobs.Splits;
using GrainDb.Engine.Maintenance;

namespace GrainDb.Engine.Wiring;

/// <summary>The jobs that supervise, move, split and merge a node's ranges.</summary>
internal sealed class MoveParts
{
    public MoveParts(NodeEnvironment host, ReplicaParts replicas, ControlParts control)
    {
        var (nodes, leaders, store, time) = (host.Nodes, replicas.Leaders, replicas.Store, host.Time);
        var (catalog, elections) = (control.Catalog, control.Elections);
        Room = new(nodes, time);
        Sizes = new(catalog, nodes, host.Replication, time);
        Rules = new(catalog, nodes, Sizes, time);
        Splits = new(
            nodes,
            host.Replication,
            host.Control,
            catalog,
            control.Requests,
            control.SplitRows,
            Room,
            control.Majorities,
            elections,
            time,
            host.Log<RangeSplits>()
        );

        var fresh = new NewReplicas(nodes, catalog, Room, control.Handover);
        var voters = new VoterChanges(nodes, catalog, Room, fresh, control.Handover, time, host.Log<Supervision>());
        var readers = new ReaderChanges(catalog, nodes, fresh, Room, host.Log<ReaderChanges>());
        var supervision = new Supervision(
            nodes,
            leaders,
            catalog,
            control.Observer,
            control.Supervisors,
            control.Handover,
            elections,
            voters,
            readers,
            Splits,
            host.Log<Supervision>()
        );
        var filling = new SplitFilling(
            nodes,
            store,
            leaders,
            catalog,
            elections,
            host.Replication,
            time,
            host.Log<SplitFilling>()
        );
        var partitions = new PartitionMoves(catalog, nodes, Room, host.Control, time);
        var merges = new RangeMerges(
            nodes,
            leaders,
            catalog,
            control.Router,
            control.Majorities,
            elections,
            host.Control,
            time,
            host.Log<RangeMerges>()
        );
        var missingSplits = new MissingSplits(leaders, Splits, nodes, host.Log<RangeSplits>());
        var balancing = new BalancerOptions(host.Settings.BalanceAfter);
        Jobs =
        [
            new Balancer(nodes, catalog, Sizes, partitions, Rules, elections, balancing, time, host.Log<Balancer>()),
            new StrayReplicas(nodes, store, catalog, time, host.Log<Balancer>()),
            new RangeDemands(nodes, leaders, store, elections, host.Control, time),
            .. host.Control.MergesRanges ? [merges, missingSplits] : Array.Empty<IJob>(),
        ];
        Loops =
        [
            new SupervisorDriver(supervision, host.Control, time, host.Log<Supervision>()),
            new SplitFillingDriver(replicas.Strong, filling, host.Scheduler, time, host.Log<SplitFilling>()),
        ];
    }

    public CopyRoom Room { get; }

    public RangeSizes Sizes { get; }

    public RuleMoves Rules { get; }

    public RangeSplits Splits { get; }

    public IReadOnlyList<IJob> Jobs { get; }

    public IReadOnlyList<BackgroundLoop> Loops { get; }
}
