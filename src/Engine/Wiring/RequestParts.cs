using GrainDb.Engine.Control;
using GrainDb.Engine.Deletions;
using GrainDb.Engine.Feeds;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Queries;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Wiring;

/// <summary>What a node does for its callers: strong keys, feeds, transactions, leases and steps of sagas.</summary>
internal sealed class RequestParts : IDisposable
{
    private static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(5);

    public RequestParts(NodeEnvironment host, ReplicaParts replicas, ControlParts control, ReplicaReads own)
    {
        var (nodes, leaders, clock, time) = (host.Nodes, replicas.Leaders, host.Clock, host.Time);
        var (view, router) = (control.View, control.Router);
        Regions = new(nodes, view);
        Ranges = new(view, control.Requests, nodes, leaders, router, control.Fence);
        Resolutions = new(
            (range, decided) => Ranges.ResolveAsync(range, decided, ResolveTimeout),
            host.Scheduler.Schedule,
            time
        )
        {
            MaxWaiting = host.Bounds.MaxResolutions,
        };
        Context = host.Taps.Coordination(NewContext(host, leaders, view, router));

        Refusals = new(view, router);
        var reads = new ReadRouting(
            nodes,
            leaders,
            view,
            router,
            (range, scan) =>
                host.Profiler.Begin(RangeRole.Replica, nameof(own.ScanAsync)).EndAfterAsync(own.ScanAsync(range, scan)),
            time
        );
        Keys = new(view, control.Requests, nodes, leaders, router, reads, control.Fence, Refusals, Context, time);
        Lookups = new(router, reads);
        UniqueRules = new(control.Catalog, control.Requests, new(nodes, router, clock, time), nodes, clock, time);
        Feeds = new(view, control.Requests, router, nodes, clock, time);

        Open = new(Context, new(host.Storage.TransitBytes));
        Coordinators = new(Context, Open, Regions, nodes, view, host.Fronts, time);
        Search = new(view, nodes, Coordinators, control.Elections, clock, time);
        Outcomes = new(Coordinators, Search, nodes, view, time);
        Recovery = new(Context.Ranges, Context.Resolutions, clock);
        Memories = new(leaders);
        SystemTransactions = new(Context, view, router);

        Participant = new(SystemTransactions, time, Context.Jitter);
        LeaseRanges = new LeaseRanges(Keys, SystemTransactions, view, router);
        var homes = new LeaseHomes(host.Settings, view, nodes, control.Keyspaces, time);
        Leases = new(LeaseRanges, Refusals, homes, replicas.Memory, Context, host.Bounds.MaxLeaseKeys, time);
        LeaseDirectory = new(LeaseRanges, view, time);
        OneRequest = new(new(Context, view, router), Refusals, Leases, time);
        Indexes = new(control.Catalog, nodes, router, Keys, Lookups, SystemTransactions, clock, time)
        {
            Sizes = host.Bounds.IndexSizes,
            Memory = replicas.Memory,
            MaxSortedMatches = host.Bounds.MaxSortedMatches,
            MissesBeforeChange = host.Bounds.MissesBeforeChange,
        };
        var bulk = new BulkWrites(Indexes, host.Bounds.BulkWrites);
        var deletions = new IntervalDeletions(view, Keys, OneRequest, bulk, host.Bounds.Capacity, time);
        Transactions = new TransactionStore(Coordinators, Outcomes, Search, OneRequest, bulk, deletions);
    }

    public TransactionRegions Regions { get; }

    public TransactionRanges Ranges { get; }

    public ResolutionQueue Resolutions { get; }

    public CoordinatorContext Context { get; }

    public RefusalRanges Refusals { get; }

    public KeyValueStore Keys { get; }

    public KeyLookups Lookups { get; }

    public UniqueDirectory UniqueRules { get; }

    public ChangeFeed Feeds { get; }

    public OpenTransactions Open { get; }
    public ITransactionStore Transactions { get; }
    public Coordinators Coordinators { get; }

    public TransactionSearch Search { get; }

    public TransactionOutcomes Outcomes { get; }

    public TransactionRecovery Recovery { get; }

    public LeaderMemories Memories { get; }

    public SystemTransactions SystemTransactions { get; }

    public Participant Participant { get; }

    public ILeaseRanges LeaseRanges { get; }

    public LeaseStore Leases { get; }

    public LeaseDirectory LeaseDirectory { get; }

    public ClientTransactions OneRequest { get; }

    public IndexContext Indexes { get; }

    public void Dispose() => Open.Stop();

    private CoordinatorContext NewContext(
        NodeEnvironment host,
        ILeaderHost leaders,
        CatalogCache view,
        RangeRouter router
    ) =>
        new()
        {
            Ranges = Ranges,
            Resolutions = Resolutions,
            Clock = host.Clock,
            Time = host.DatabaseTime,
            Node = host.Settings.Name,
            MaxValueBytes = host.Settings.MaxValueBytes,
            IsLedHere = range => leaders.FindLeader(range) is not null,
            EvaluatingRoutesOf = keyspace => view.Current?.FindActive(keyspace),
            AnchorRank = Regions.AnchorRank,
            QueueOf = Regions.QueueOf,
            AskQueue = async (range, claim) => await router.Leader(range).ClaimAsync(claim),
            UnreachableRegionOf = Regions.UnreachableRegionOf,
            WithOrigin = Regions.WithOrigin,
            WithOwner = (id, owner) =>
                view.Current is { } snapshot
                    ? TransactionOwner.Sign(id, snapshot.Catalog.DatabaseId, host.Settings.Name, owner)
                    : id,
            AreClocksRemote = () => host.Nodes.HasLinkedRegions,
            ReadClocks = new NodeClocks(host.Nodes, host.Time).ReadAsync,
            ReadPresent = host.Replication.ClocksMayFreeze
                ? new NodeClocks(host.Nodes, host.Time).ReadPresentAsync
                : null,
            Random = host.Secrets,
            FormSagaWrites = host.FormSagaWrites,
        };
}
