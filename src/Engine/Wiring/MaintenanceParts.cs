using GrainDb.Engine.Jobs;
using GrainDb.Engine.Maintenance;
using GrainDb.Engine.Storage;

namespace GrainDb.Engine.Wiring;

/// <summary>The loops that keep a node's disk and memory in order.</summary>
internal sealed class MaintenanceParts
{
    public MaintenanceParts(
        NodeEnvironment host,
        ReplicaParts replicas,
        ControlParts control,
        PartitionParts partitions
    )
    {
        var (node, options, scheduler, time) = (host.Settings, host.Storage, host.Scheduler, host.Time);
        var (storage, memory, runs, view) = (replicas.Storage, replicas.Memory, replicas.Runs, control.View);
        Roles = new(replicas.Strong, replicas.Eventual, view, control.Handover, control.Observer);
        Garbage = new(view, storage, memory, runs, host.Clock, scheduler);
        var idle = new IdleGarbage(
            host.Nodes,
            replicas.Strong,
            replicas.Eventual,
            storage,
            memory,
            host.Clock,
            view,
            Garbage,
            options,
            host.Eventual,
            control.Elections,
            partition => partitions.Repair.Request(partition),
            time
        );
        var multiRegion = new MultiRegionRanges(node, replicas.Strong, view, time, host.Log<MultiRegionRanges>());
        Ranges = new(
            replicas.Strong,
            replicas.All,
            memory,
            storage.Room,
            multiRegion,
            view,
            Garbage,
            idle,
            options,
            time,
            host.Log<RangeMaintenance>()
        );
        Volume = new(storage, replicas.All, host.EndProcess, scheduler, time, host.Log<VolumeWatch>());
        Loops =
        [
            Volume,
            multiRegion,
            Ranges,
            new DiskWatch(node, storage, time, host.Log<DiskWatch>()),
            new DueCheckpoints(replicas.All, view, options, time, host.Log<DueCheckpoints>()),
            new RunFlushes(node, memory, runs, scheduler, time, host.Log<RunFlushes>()),
            new RunMerges(runs, replicas.All, options, scheduler, time, host.Log<RunMerges>()),
            new RunScrub(
                storage,
                runs,
                replicas.Eventual,
                control.Elections,
                options,
                scheduler,
                time,
                host.Log<RunScrub>()
            ),
        ];
    }

    public RangeRoles Roles { get; }

    public GarbageCollection Garbage { get; }

    public RangeMaintenance Ranges { get; }

    public VolumeWatch Volume { get; }

    public IReadOnlyList<BackgroundLoop> Loops { get; }
}
