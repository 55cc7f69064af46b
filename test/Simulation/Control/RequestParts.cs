using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Feeds;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Transactions;

namespace GrainDb.Simulation.Control;

/// <summary>Connects the parts of the engine that serve a node's requests, as the services of a silo do.</summary>
internal sealed class RequestParts
{
    private const int MaxValueBytes = 1 << 20;

    private static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(5);

    public RequestParts(ControlCluster cluster, ControlNode node, LeaderRoutes routes, Elections elections)
    {
        var (nodes, host, view, clock, time) = (node.Calls, node.Replicas, node.View, node.Timestamps, node.Time);
        var (requests, fence) = (new MetaRequests(view, time), new FailoverFence(nodes.Region, view, clock));
        Router = new(view, routes, nodes, time, node.Log<RangeRouter>());
        var ranges = new TransactionRanges(view, requests, Router, fence);
        var resolutions = new ResolutionQueue(
            (range, decided) => ranges.ResolveAsync(range, decided, ResolveTimeout),
            work => node.Process.Post(_ => work(), null),
            time
        );
        var context = new CoordinatorContext
        {
            Ranges = ranges,
            Resolutions = resolutions,
            Clock = clock,
            Time = time,
            Node = node.Name,
            MaxValueBytes = MaxValueBytes,
            Random = () => (ulong)nodes.Random.NextInt64(),
            IsLedHere = range => host.FindLeader(range) is not null,
            ReadClocks = new NodeClocks(nodes, time).ReadAsync,
        };
        var reads = new ReadRouting(nodes, host, view, Router, time);
        Keys = new(view, requests, nodes, host, Router, reads, fence, new(view, Router), context, time);
        Feeds = new(view, requests, Router, nodes, clock, time);
        OneRequest = new(context, view, Router, onAnswered: static (_, _) => { });
        Coordinators = new(cluster, node, context);
        Search = new(view, nodes, Coordinators, elections, clock, time);
        Outcomes = new(Coordinators, Search, nodes, view, time);
        node.Process.Died += Search.Dispose;

        var recovery = new TransactionRecovery(ranges, resolutions, clock);
        Reports = new(context.UnreachableRegionOf, () => recovery);
        var workers = new RecoveryWorkers(Reports, recovery, Coordinators, node.Log<RecoveryWorkers>());
        node.Process.Start(() => workers.RunAsync(onFailure: static () => { }, CancellationToken.None));
    }

    public RangeRouter Router { get; }
    public KeyValueStore Keys { get; }
    public ChangeFeed Feeds { get; }
    public OneRequestRuns OneRequest { get; }
    public ControlCoordinators Coordinators { get; }
    public TransactionSearch Search { get; }
    public TransactionOutcomes Outcomes { get; }
    public RecoveryReports Reports { get; }
}
