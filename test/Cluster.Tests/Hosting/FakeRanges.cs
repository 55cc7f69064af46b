using System.Collections.Immutable;
using System.Reflection;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Feeds;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Tests.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Ranges;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>
/// What one node's routing sees of a cluster, without silos: nodes n1 to n4, and a keyspace <c>wide</c> of range 5 on
/// n1, n2, n3 up to the key <c>m</c> and range 6 on n3, n1, n2 behind it. Leaders and replicas answer what a test tells
/// them to, and keep what they were asked.
/// </summary>
internal sealed class FakeRanges
{
    public static readonly RangeId Left = new(5);
    public static readonly RangeId Right = new(6);

    private readonly Dictionary<string, FakeReplica> _replicas = [];
    private readonly Dictionary<long, FakeLeader> _leaders = [];

    public FakeRanges(string node, params string[] down)
    {
        var grains = DispatchProxy.Create<IGrainFactory, FakeGrainFactory>();
        ((FakeGrainFactory)(object)grains).Ranges = this;
        Meta = new FakeMetaLeader();
        var options = new NodeOptions
        {
            Name = node,
            DataDirectory = "",
            BootstrapNodes = [node],
        };
        var local = new LocalRanges();
        Clock = new HybridLogicalClock(Time, HybridLogicalClock.DefaultMaxOffset);
        Live = new LiveNodes(new FakeMembership(["n1", "n2", "n3", "n4"], down));
        Grains = grains;
        Health = new HealthMonitor(
            options,
            Live,
            ControlOptions.Default,
            grains,
            Time,
            NullLogger<HealthMonitor>.Instance
        );
        var opener = new StorageRig(options, new StorageOptions(), Clock).Opener;
        Nodes = new OrleansNodes(options, Live, Health, grains);
        var host = Host = new ReplicaHost(
            options,
            opener,
            Nodes,
            local,
            new ReplicaTransport(grains, Live).Of,
            new StateLoading(Nodes.Scheduler, Time, NullLogger<StateLoading>.Instance),
            ReplicationOptions.Default,
            NoTransactionRecovery.Instance,
            findKeyspace: _ => null,
            Time,
            NullLogger<ReplicaHost>.Instance
        );

        var finder = new LeaderFinder(Nodes, host, ControlOptions.Default, Time);
        // So it needs no carrier and no dispatcher.
        var noCrowd = new MailOptions { MinConcurrentRequests = int.MaxValue };
        var mail = new Mailbox(new(options.Name, null!, null!, noCrowd, Nodes.Scheduler, () => 0, Time));
        var routes = Routes = new LeaderRoutes(Nodes, host, finder, mail, ControlOptions.Default, Time);
        Cache = new CatalogCache(
            new UnwrittenCatalog(opener.Storage.MetaRange),
            routes,
            Nodes,
            Clock,
            Time,
            NullLogger<RangeRouter>.Instance
        );
        Elections = new Elections(Nodes, Cache, finder);
        Calls = Cache.Router;
        Requests = new MetaRequests(Cache, Time);
        Feed = new ChangeFeed(Cache, Requests, Calls, Nodes, Clock, Time);
        Fence = new FailoverFence(options.Region, Cache, Clock);
        Transactions = new TransactionRanges(Cache, Requests, Nodes, host, Calls, Fence);
        Keys = new KeyValueStore(
            Cache,
            Requests,
            Nodes,
            host,
            Calls,
            new ReadRouting(
                Nodes,
                host,
                Cache,
                Calls,
                (range, scan) => Nodes.ScanReplicaAsync(Nodes.Self, range, scan),
                Time
            ),
            Fence,
            new RefusalRanges(Cache, Calls),
            new CoordinatorContext
            {
                Ranges = Transactions,
                Resolutions = ResolutionsOf(Transactions),
                Clock = Clock,
                Time = Time,
                Node = node,
                MaxValueBytes = KeyLimits.DefaultMaxValueBytes,
                Random = () => 1,
                ReadClocks = () => Task.FromResult<Timestamp?>(Timestamp.Zero),
            },
            Time
        );
    }

    public FakeTimeProvider Time { get; } = new(new DateTimeOffset(2026, 5, 1, 12, 0, 0, TimeSpan.Zero));

    /// <summary>It does not run, so it suspects nobody.</summary>
    public HealthMonitor Health { get; }

    public HybridLogicalClock Clock { get; }

    public KeyValueStore Keys { get; }

    public TransactionRanges Transactions { get; }

    public FailoverFence Fence { get; }

    public ChangeFeed Feed { get; }

    public LiveNodes Live { get; }

    public CatalogCache Cache { get; }

    public MetaRequests Requests { get; }

    public RangeRouter Calls { get; }

    public LeaderRoutes Routes { get; }

    public ReplicaHost Host { get; }

    public INodes Nodes { get; }

    public Elections Elections { get; }

    public IGrainFactory Grains { get; }

    /// <summary>
    /// The node that leads all ranges of which it has a replica, as the nodes report it; null when nobody leads.
    /// </summary>
    public string? LeadingNode { get; set; }

    /// <summary>What every node says of a transaction: nothing, as long as it leads no range.</summary>
    public TransactionMemories Memories { get; set; } = new(Timestamp.Zero, IsAborted: false, []);

    /// <summary>Each search for a transaction: <c>find</c> or <c>fence</c>, and the ranges if named.</summary>
    public List<string> Searches { get; } = [];

    public FakeMetaLeader Meta { get; }

    /// <summary>
    /// Lets the time pass that a request waits for; in small steps, with real time between them in which it can go on.
    /// </summary>
    public async Task<T> PassTimeAsync<T>(Task<T> request, int stepMs = 1)
    {
        while (!request.IsCompleted)
        {
            Time.Advance(TimeSpan.FromMilliseconds(stepMs));
            await Task.Delay(1, TestContext.Current.CancellationToken);
        }

        return await request;
    }

    /// <summary>Replicas on these nodes, in this order; a node's id is the same in every range.</summary>
    public static ReplicaDescriptor[] On(params string[] nodes) =>
        [.. nodes.Select(node => new ReplicaDescriptor(node, new Guid(node[^1], 0, 0, new byte[8])))];

    public ResolutionQueue ResolutionsOf(TransactionRanges ranges) =>
        new(
            (range, decided) => ranges.ResolveAsync(range, decided, TimeSpan.FromSeconds(5)),
            Nodes.Scheduler.Schedule,
            Time
        );

    public FakeLeader Leader(RangeId range) =>
        _leaders.TryGetValue(range.Value, out var leader) ? leader : _leaders[range.Value] = new FakeLeader(range);

    public FakeReplica Replica(RangeId range, string node) =>
        _replicas.TryGetValue($"{range}@{node}", out var replica)
            ? replica
            : _replicas[$"{range}@{node}"] = new FakeReplica(range, node);

    /// <summary>Everything that was asked of anybody, <c>range@node</c> for a replica.</summary>
    public IEnumerable<string> Asked =>
        _replicas
            .Where(replica => replica.Value.Reads.Count + replica.Value.Scans.Count > 0)
            .Select(replica => replica.Key)
            .Concat(
                _leaders
                    .Where(leader => leader.Value.Reads.Count + leader.Value.Scans.Count > 0)
                    .Select(leader => $"leader of {leader.Key}")
            )
            .Order(StringComparer.Ordinal);

    /// <summary>Hands out the fakes. A proxy, because of the factory's many members only one is used.</summary>
#pragma warning disable CA1852 // A dispatch proxy's base must be open: the proxy derives from it.
    internal class FakeGrainFactory : DispatchProxy
#pragma warning restore CA1852
    {
        public FakeRanges Ranges { get; set; } = null!;

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            var (grain, key) = (targetMethod!.GetGenericArguments()[0], args![0]!);
            if (grain == typeof(IReplicaGrain))
            {
                var parts = ((string)key).Split('@');
                return Ranges.Replica(
                    new RangeId(long.Parse(parts[0], System.Globalization.CultureInfo.InvariantCulture)),
                    parts[1]
                );
            }

            if (grain == typeof(INodeGrain))
            {
                var node = DispatchProxy.Create<INodeGrain, FakeNode>();
                (((FakeNode)(object)node).Ranges, ((FakeNode)(object)node).Name) = (Ranges, (string)key);
                return node;
            }

            var range =
                grain == typeof(IRangeLeaderGrain) ? ReplicaKey.Parse((string)key).Range : new RangeId((long)key);
            return range == RangeId.Meta ? Ranges.Meta : Ranges.Leader(range);
        }
    }

    /// <summary>A node that reports, and tells what it knows of a transaction.</summary>
#pragma warning disable CA1852 // A dispatch proxy's base must be open: the proxy derives from it.
    internal class FakeNode : DispatchProxy
#pragma warning restore CA1852
    {
        public FakeRanges Ranges { get; set; } = null!;

        public string Name { get; set; } = "";

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name switch
            {
                nameof(INodeGrain.ReportAsync) => Task.FromResult(
                    new NodeReport("", [ReportOf(Left), ReportOf(Right)])
                ),
                nameof(INodeGrain.FindTransactionAsync) => Search("find"),
                nameof(INodeGrain.FenceTransactionAsync) => Search("fence"),
                nameof(INodeGrain.SearchTransactionAsync) => Search(
                    $"{((bool)args![2]! ? "fence" : "find")} {string.Join(' ', (RangeId[])args[1]!)}"
                ),
                var other => throw new NotSupportedException(other),
            };

        private Task<TransactionMemories> Search(string what)
        {
            lock (Ranges.Searches)
                Ranges.Searches.Add(what);
            return Task.FromResult(Ranges.Memories);
        }

        private ReplicaReport ReportOf(RangeId range) =>
            new()
            {
                Range = range,
                Replica = On(Name)[0].Id,
                State = ReplicaState.Member,
                Role = Name == Ranges.LeadingNode ? ReplicaRole.Leader : ReplicaRole.Follower,
            };
    }

    private sealed class UnwrittenCatalog(RangeDescriptor location) : ICatalogStore
    {
        public RangeDescriptor Location => location;

        public Task<bool> Admission { get; } = Task.FromResult(true);

        public void RememberLocation(CatalogSnapshot view) { }

        public void Save(Timestamp version, IEnumerable<ScanItem> rows) { }
    }

    private sealed class FakeMembership(string[] nodes, string[] down) : IClusterMembershipService
    {
        public ClusterMembershipSnapshot CurrentSnapshot { get; } =
            new(
                nodes
                    .Select(
                        (name, index) =>
                            new ClusterMember(
                                SiloAddress.FromParsableString($"127.0.0.1:{index + 1}@1"),
                                down.Contains(name) ? SiloStatus.Dead : SiloStatus.Active,
                                name
                            )
                    )
                    .ToImmutableDictionary(member => member.SiloAddress),
                new MembershipVersion(1)
            );

        public IAsyncEnumerable<ClusterMembershipSnapshot> MembershipUpdates => throw new NotSupportedException();

        public ValueTask Refresh(
            MembershipVersion minimumVersion = default,
            CancellationToken cancellationToken = default
        ) => throw new NotSupportedException();

        public Task<bool> TryKill(SiloAddress siloAddress) => throw new NotSupportedException();
    }
}
