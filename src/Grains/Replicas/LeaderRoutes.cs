using System.Collections.Concurrent;
using GrainDb.Engine.Control;
using GrainDb.Engine.Replication;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// Finds the leader of a range: in this process if it leads here; else on the node that this node's own replica
/// follows, which hears of a new leader at once; else on the node that a <see cref="LeaderSearch"/> found when a way
/// was silent or slow; else through the grain directory, which starts an election if nobody leads. The directory still
/// names a node that hangs until that is declared dead, so it is asked last. A wrong route costs one attempt: a node
/// that does not lead says so.
/// </summary>
internal sealed class LeaderRoutes(
    NodeOptions node,
    LocalRanges local,
    ReplicaHost host,
    LiveNodes live,
    LeaderSearch search,
    ReplicationOptions options,
    IGrainFactory grains,
    TimeProvider time
)
{
    /// <summary>
    /// So many leases after the last one ended, the own replica is not trusted to hear of the next leader: it may have
    /// lost its vote or its place.
    /// </summary>
    private const int LeasesUntilSearch = 2;

    /// <summary>How long a search waits for the reports of all nodes before it asks one of them to campaign.</summary>
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromMilliseconds(200);

    /// <summary>Most replicas open and load sooner than this, and cost no search.</summary>
    private static readonly TimeSpan ColdStartTimeout = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a range without a leader waits for the replica of its first node to open.</summary>
    private static readonly TimeSpan OpeningTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PauseBetweenCampaigns = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The routes to each range until it is <see cref="ForgetAll">forgotten</see>: making a reference to a grain costs
    /// as much as a short call.
    /// </summary>
    private readonly ConcurrentDictionary<RangeId, Routes> _routes = new();

    /// <summary>Ranges to which a route is kept.</summary>
    public IEnumerable<RangeId> Known => _routes.Keys;

    /// <summary>Whether this node is stopping, so that its parts may be gone.</summary>
    public bool IsLeaving => host.IsLeaving;

    /// <param name="range">The range.</param>
    /// <param name="descriptor">The range as this node knows it; null if it does not.</param>
    /// <exception cref="GrainDbException">
    /// Its leader is silent, and an election is due: try again in a moment.
    /// </exception>
    public IKeyRange Find(RangeId range, RangeDescriptor? descriptor)
    {
        if (local.Find(range) is { } leader)
            return leader;
        if (descriptor is not null && WhyCutOff(descriptor) is { } cutOff)
            throw new GrainDbException(cutOff);
        var route = FindElsewhere(range, descriptor);
        route.Descriptor = descriptor;
        return route;
    }

    /// <summary>
    /// The refusal for a range that has no majority in the regions which this node reaches; null if it may have one.
    /// </summary>
    public Failure? WhyCutOff(RangeDescriptor range) =>
        live.FindCutOff(range) is { } region
            ? Failure.NotApplied(
                ErrorCode.RegionUnreachable,
                $"range {range.Id} of keyspace '{range.Keyspace}' needs region {region}, of which no node answers"
            ) with
            {
                RetryAfter = PauseBetweenCampaigns,
            }
            : null;

    /// <summary>
    /// Which voters a range lacks for a majority; null if none is known to. It waits for no report, but asks for new
    /// ones, so a later call may know more.
    /// </summary>
    public string? WhyNoMajority(RangeDescriptor range, bool isNew) =>
        LostMajority.Explain(range, isNew, search.FactsOf);

    /// <summary>The leader on a given node. It may not lead.</summary>
    public IRangeLeaderGrain On(RangeId range, string name) => (IRangeLeaderGrain)To(range, name).Grain;

    /// <summary>
    /// Asks a node that answers to campaign, unless one leads or campaigns. The caller repeats this until the range is
    /// led.
    /// </summary>
    public void WakeWithoutDirectory(RangeDescriptor range) => Search(range, ReportTimeout);

    /// <summary>
    /// Asks another node to campaign if none leads, and the own campaign cannot begin because the replica does not
    /// open. No other node would do so by itself: the directory sends their calls here, and this node answers them.
    /// </summary>
    public void WakeElsewhereIfNotOpened(RangeDescriptor range)
    {
        if (host.ColdStartFor(range.Id) > OpeningTimeout && host.FindOpen(range.Id) is null)
            Search(range, ReportTimeout, except: node.Name);
    }

    /// <summary>Drops the routes to ranges that are gone.</summary>
    public void ForgetAll(Func<RangeId, bool> isGone)
    {
        foreach (var range in _routes.Keys.Where(isGone))
            _routes.TryRemove(range, out _);
    }

    private LeaderRoute FindElsewhere(RangeId range, RangeDescriptor? descriptor)
    {
        if (FindDuringColdStart(range, descriptor) is { } leading)
            return leading;
        if (
            host.FindOpen(range) is { } replica
            && LeaderOf(replica) is { } leader
            && live.Find(leader) is not null
            && (leader != node.Name || replica.ExpectsLeader)
        )
        {
            // This node's own leader is in LocalRanges a moment after its replica follows it. The directory may still
            // name the one that was silent.
            if (leader != node.Name && (replica.LeaseOverFor < TimeSpan.Zero || !replica.ExpectsLeader))
                return To(range, leader);
            var overdue = replica.LeaseOverFor - (options.LeaseDuration * LeasesUntilSearch);
            if (overdue >= TimeSpan.Zero && (Found(range) ?? Search(descriptor, overdue)) is { } found)
                return found;
            if (overdue < TimeSpan.Zero || !search.Answers(leader))
                throw new GrainDbException(
                    Failure.NotApplied(
                        ErrorCode.Unavailable,
                        $"the leader of range {range} on node {leader} does not answer yet"
                    )
                );
        }

        var directory = RoutesTo(range).Directory ??= new(
            range,
            node: null,
            grains.GetGrain<IKeyRangeGrain>(range.Value),
            IsReplaced,
            time
        );

        // The directory of one region cannot name a leader in another one.
        var searched = directory.UnreachableFor
            ?? (directory.HasFailed && descriptor?.Nodes.Any(live.IsRemote) == true ? TimeSpan.Zero : null);
        return Found(range) ?? (searched is null ? null : Search(descriptor, searched.Value)) ?? directory;
    }

    /// <summary>
    /// The directory sends a node that came back to itself. Its replica can take seconds to open and load, while
    /// another node leads all along. This search asks nobody to campaign, because this node does.
    /// </summary>
    private LeaderRoute? FindDuringColdStart(RangeId range, RangeDescriptor? descriptor)
    {
        if (host.ColdStartFor(range) <= ColdStartTimeout || descriptor is not { Replicas.Length: > 1 })
            return null;
        if (host.FindOpen(range) is { ExpectsLeader: true } replica && replica.LeaseOverFor < TimeSpan.Zero)
            return null;
        return search.Look(descriptor).Leader is { } leader && leader != node.Name ? To(range, leader) : null;
    }

    /// <summary>The node that leads, or was just asked to lead; null when none is known.</summary>
    private string? LeaderOf(ReplicaAcceptor replica) =>
        replica.ExpectsLeader ? replica.LeaderNode
        : replica.Transferee.Length > 0 && replica.LeaseOverFor < options.LeaseDuration ? replica.Transferee
        : null;

    /// <summary>Whether another node leads than the one at the end of a silent route.</summary>
    private bool IsReplaced(LeaderRoute route, TimeSpan overdue)
    {
        if (local.Find(route.Range) is not null)
            return route.Node != node.Name;
        if (
            host.FindOpen(route.Range) is { ExpectsLeader: true } replica
            && replica.LeaseOverFor < options.LeaseDuration * LeasesUntilSearch
        )
            return replica.LeaseOverFor < TimeSpan.Zero && replica.LeaderNode != route.Node;
        return Search(route.Descriptor, overdue) is { } found && found.Node != route.Node;
    }

    /// <summary>The route that a search found, until a call finds no leader there.</summary>
    private LeaderRoute? Found(RangeId range) =>
        RoutesTo(range).Found is { HasFailed: false } found && live.Find(found.Node!) is not null ? found : null;

    /// <summary>
    /// Looks for the leader on the range's nodes. If none leads, one is asked to campaign: the voters of an idle range
    /// miss no leader.
    /// </summary>
    /// <param name="descriptor">The range; null if it is not known.</param>
    /// <param name="searched">How long the search has been going on.</param>
    /// <param name="except">A node that is not asked to campaign.</param>
    private LeaderRoute? Search(RangeDescriptor? descriptor, TimeSpan searched, string? except = null)
    {
        if (descriptor is null)
            return null;
        var routes = RoutesTo(descriptor.Id);
        var (leader, candidate) = search.Look(descriptor, except);
        if (leader is not null)
        {
            var found = To(descriptor.Id, leader);
            found.HasFailed = false;
            return routes.Found = found;
        }

        if (
            candidate is not null
            && searched >= ReportTimeout
            && (routes.AskedToCampaign is not { } last || time.GetElapsedTime(last) >= PauseBetweenCampaigns)
        )
        {
            routes.AskedToCampaign = time.GetTimestamp();
            Task.Run(() => grains.AskToCampaignAsync(descriptor.Id, candidate, ElectionReason.Request)).Ignore();
        }

        return null;
    }

    private LeaderRoute To(RangeId range, string name)
    {
        var routes = RoutesTo(range);
        return routes.Last is { } last && last.Node == name
            ? last
            : routes.Last = new(
                range,
                name,
                grains.GetGrain<IRangeLeaderGrain>(new ReplicaKey(range, name).ToString()),
                IsReplaced,
                time
            );
    }

    private Routes RoutesTo(RangeId range) => _routes.GetOrAdd(range, static _ => new());

    /// <summary>Not synchronized: a race makes a second route, and each watches its own calls.</summary>
    private sealed class Routes
    {
        /// <summary>The last route to a given node.</summary>
        public LeaderRoute? Last { get; set; }

        public LeaderRoute? Found { get; set; }

        public LeaderRoute? Directory { get; set; }

        /// <summary>When a search last asked a node to campaign, as a timestamp of the time provider.</summary>
        public long? AskedToCampaign { get; set; }
    }
}
