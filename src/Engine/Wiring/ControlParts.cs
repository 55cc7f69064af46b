using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Maintenance;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;

namespace GrainDb.Engine.Wiring;

/// <summary>A node's view of the catalog, its elections, and its way to the leaders of ranges.</summary>
internal sealed class ControlParts
{
    public ControlParts(NodeEnvironment host, ReplicaParts replicas, Mailbox mail)
    {
        var (nodes, leaders, options, time) = (host.Nodes, replicas.Leaders, host.Control, host.Time);
        Finder = new(nodes, leaders, options, time);
        Routes = new(nodes, leaders, Finder, mail, options, time) { Profiler = host.Profiler };
        File = new(host.Settings, replicas.Storage, time, host.Log<CatalogFile>());
        View = new(File, Routes, nodes, host.Clock, time, host.Log<RangeRouter>())
        {
            MaxScannedRows = host.Bounds.MaxScannedCatalogRows,
            KeyGuarantee = host.Settings.Idempotency.Guarantee,
        };
        Catalog = host.Taps.Catalog(View);
        Requests = new(Catalog, time);
        Fence = new(nodes.Region, View, host.Clock);

        Elections = new(nodes, Catalog, Finder);
        var room = replicas.Storage.Room;
        var disks = new DiskSurvey(nodes, () => room.FullReason is not null, host.Storage.Wal, options, time);
        Observer = new(nodes, leaders, Catalog, disks);
        Supervisors = new(options, time);
        SplitRows = new(Catalog, time);
        Campaign = new(nodes, leaders, Catalog, SplitRows, Observer, host.Clock, options, time);
        Handover = new(nodes, leaders, Elections, Supervisors, options, time);
        Drain = new(nodes, replicas.Strong, Handover, Observer, time, host.Log<LeaderDrain>());
        Majorities = new(Catalog, nodes, Finder, Elections, options, time);

        var created = new KeyspaceReplicas(nodes, time);
        KeyspaceJob = new(Requests, nodes, created, Router, Majorities, host.Clock, time, host.Log<KeyspaceJob>());
        Keyspaces = new(nodes, Requests, KeyspaceJob, created, Majorities, host.Storage.Wal, host.Clock, time);

        Formation = new(host.Settings, replicas.Storage, nodes, host.Time);
        Registration = new(
            host.Settings,
            nodes,
            replicas.Storage,
            replicas.All,
            replicas.Strong,
            View,
            Formation,
            Routes,
            host.Log<NodeRegistration>()
        );
    }

    public LeaderFinder Finder { get; }

    public LeaderRoutes Routes { get; }

    public CatalogFile File { get; }

    public CatalogCache View { get; }

    public ICatalog Catalog { get; }

    public MetaRequests Requests { get; }

    public FailoverFence Fence { get; }

    public Elections Elections { get; }

    public RangeObserver Observer { get; }

    public RangeSupervisors Supervisors { get; }

    public SplitCatalog SplitRows { get; }

    public LeaderCampaign Campaign { get; }

    public LeaderHandover Handover { get; }

    public LeaderDrain Drain { get; }

    public MajorityCheck Majorities { get; }

    public KeyspaceJob KeyspaceJob { get; }

    public KeyspaceCatalog Keyspaces { get; }

    public MetaFormation Formation { get; }

    public NodeRegistration Registration { get; }

    public RangeRouter Router => View.Router;
}
