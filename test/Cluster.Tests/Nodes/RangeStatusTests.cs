using GrainDb.Engine.Tests.Planning;
using GrainDb.Grains.Nodes;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Cluster.Tests.Nodes;

public sealed class RangeStatusTests
{
    private static readonly RangeId Range = new(5);
    private static readonly ReplicaDescriptor[] Ids =
    [
        .. Enumerable.Range(1, 3).Select(node => new ReplicaDescriptor($"n{node}", new Guid(node, 0, 0, new byte[8]))),
    ];
    private static readonly RangeDescriptor Descriptor = new(Range, "wide", [], null, Generation: 3, Ids);
    private static readonly RangeConfiguration Older = new([Ids[0]], []);
    private static readonly RangeConfiguration Newer = new([Ids[1], Ids[2]], Ids);

    [Fact]
    public void The_leader_s_log_says_who_votes()
    {
        var status = Build(
            Report("n1", epoch: 4, lsn: 50, Older),
            Report("n2", epoch: 5, lsn: 42, Newer, leads: true),
            Report("n3", epoch: 5, lsn: 40, Older)
        );

        Assert.Equal(Newer, status.Configuration);
        Assert.Equal("n2", status.Leader);
        Assert.Equal(new Epoch(5), status.Epoch);
        Assert.Equal([Ids[0].Id, Ids[1].Id, Ids[2].Id], status.Replicas.Select(replica => replica.Id!.Value));
        Assert.Equal([0L, 0L, 2L], status.Replicas.Select(replica => replica.Lag));
        Assert.Equal(new Lsn(41), status.Replicas[1].Applied);
    }

    [Fact]
    public void Without_a_leader_the_log_that_got_furthest_says_it()
    {
        Assert.Equal(
            Newer,
            Build(
                Report("n1", epoch: 4, lsn: 50, Older),
                Report("n2", epoch: 5, lsn: 42, Newer),
                Report("n3", epoch: 5, lsn: 40, Older)
            ).Configuration
        );
        Assert.Equal(
            Older,
            Build(Report("n1", epoch: 4, lsn: 50, Older), Report("n2", epoch: 5, lsn: 42, null)).Configuration
        );
    }

    [Fact]
    public void Of_a_range_out_of_memory_nobody_knows_it()
    {
        var status = Build(Report("n1", epoch: 0, lsn: 0, null, ReplicaState.Idle));

        Assert.Null(status.Configuration);
        Assert.Equal(
            [ReplicaState.Idle, ReplicaState.Unreachable, ReplicaState.Unreachable],
            status.Replicas.Select(replica => replica.State)
        );
    }

    [Fact]
    public void A_follower_that_its_leader_calls_behind_is_unhealthy_and_keeps_nodes_from_stopping()
    {
        Said[] said = [Leader(current: [1], behind: [2]), Report("n2", 5, 30, null), Report("n3", 5, 7, null)];

        Assert.Equal([ReplicaState.Member, ReplicaState.Member, ReplicaState.Behind], StatesOf(said));
        Assert.True(RangeStatusBuilder.IsUnhealthy(Build(said)));
        Assert.Contains("on node n3", MissingCopies.Find(Build(said), ReportsOf(said)), StringComparison.Ordinal);
        Assert.NotNull(MissingCopies.FindOn("n3", Build(said), ReportsOf(said)));
        Assert.Null(MissingCopies.FindOn("n2", Build(said), ReportsOf(said)));
    }

    [Fact]
    public void A_candidate_does_not_hide_what_the_leader_knows()
    {
        Said[] said =
        [
            Report("n1", epoch: 0, lsn: 7, null, leads: true),
            Report("n2", 5, 42, null, leads: true)
                .With(report => report with { CurrentFollowers = [], FollowersBehind = [Ids[0].Id] }),
        ];

        Assert.Equal("n2", Build(said).Leader);
        Assert.Equal([ReplicaState.Behind, ReplicaState.Member, ReplicaState.Unreachable], StatesOf(said));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Lag_alone_is_healthy_but_a_node_may_stop_only_if_the_leader_confirms_all_followers(bool confirms)
    {
        Said[] said =
        [
            Leader(confirms ? [1, 2] : [1], behind: []),
            Report("n2", 5, 30, null),
            Report("n3", 5, 30, null),
        ];

        Assert.False(RangeStatusBuilder.IsUnhealthy(Build(said)));
        Assert.Equal(confirms, MissingCopies.Find(Build(said), ReportsOf(said)) is null);
    }

    [Fact]
    public void The_last_leader_of_an_idle_range_tells_who_is_behind()
    {
        Said[] said = [.. Ids.Select(replica => Report(replica.Node, 0, 0, null, ReplicaState.Idle))];
        Assert.Null(MissingCopies.Find(Build(said), ReportsOf(said)));

        said[0] = said[0].With(report => report with { FollowersBehind = [Ids[2].Id] });

        Assert.Equal([ReplicaState.Idle, ReplicaState.Idle, ReplicaState.Behind], StatesOf(said));
    }

    [Theory]
    [InlineData(null, ReplicaState.Idle, true)] // the node lacks it
    [InlineData(null, ReplicaState.Broken, false)] // nobody can fill it
    [InlineData(ReplicaState.Broken, ReplicaState.Idle, false)] // it may never be rebuilt
    [InlineData(ReplicaState.ReadOnly, ReplicaState.Idle, false)]
    public void A_node_waits_for_its_replica_only_if_others_can_fill_it(
        ReplicaState? own,
        ReplicaState other,
        bool waits
    )
    {
        Said[] said =
        [
            own is { } state
                ? Report("n1", 0, 0, null, state)
                : Report("n1", 0, 0, null).With(report => report with { Replica = Guid.Empty }),
            Report("n2", 0, 0, null, other),
            Report("n3", 0, 0, null, ReplicaState.Idle),
        ];

        Assert.Equal(waits, MissingCopies.FindOn("n1", Build(said), ReportsOf(said)) is not null);
    }

    [Fact]
    public void A_node_is_not_known_to_have_caught_up_while_a_live_node_that_may_lead_is_silent()
    {
        Said[] followers = [Report("n2", 5, 42, null), Report("n3", 5, 7, null)];

        Assert.NotNull(MissingCopies.FindDoubtOn("n3", Build(followers), isLive: _ => true));
        Assert.Null(MissingCopies.FindDoubtOn("n3", Build(followers), isLive: name => name != "n1"));
        Assert.Null(MissingCopies.FindDoubtOn("n4", Build(followers), isLive: _ => true));
        Assert.Null(MissingCopies.FindDoubtOn("n3", Build(Leader([2], []), followers[1]), isLive: _ => true));
    }

    [Fact]
    public void A_range_with_one_replica_is_unhealthy_once_there_are_three_nodes()
    {
        var catalog = new RegionCatalog(nodes: 1, "eu");
        var range = catalog.Snapshot.Ranges.Single();
        var reports = ReportsOf([
            new Said("eu1", new ReplicaReport { Range = range.Id, Replica = range.Replicas[0].Id }),
        ]);
        RangeStatus Status() => RangeStatusBuilder.BuildAll(catalog.Snapshot, [range], reports).Single();
        Assert.Null(MissingCopies.Find(Status(), reports));

        catalog.Join("eu", nodes: 3);

        Assert.True(RangeStatusBuilder.IsUnhealthy(Status()));
        Assert.NotNull(MissingCopies.Find(Status(), reports));
    }

    [Fact]
    public void A_look_does_not_search_the_list_of_a_node_for_each_range()
    {
        ReplicaReport[] list = [Report("n1", 0, 0, null, ReplicaState.Broken).Report with { Detail = "damaged" }];
        var reports = new NodeReports(new Dictionary<string, NodeReport?> { ["n1"] = new("", list) });

        Array.Clear(list);

        var status = RangeStatusBuilder.Build(Descriptor, KeyspaceFamily.Strong, reports);
        Assert.Equal("damaged", status.Replicas[0].Detail);
        Assert.Null(MissingCopies.FindOn("n1", status, reports));
    }

    private static Said Leader(int[] current, int[] behind) =>
        Report("n1", epoch: 5, lsn: 42, null, leads: true)
            .With(report =>
                report with
                {
                    CurrentFollowers = [.. current.Select(place => Ids[place].Id)],
                    FollowersBehind = [.. behind.Select(place => Ids[place].Id)],
                }
            );

    private static IEnumerable<ReplicaState> StatesOf(params Said[] said) =>
        Build(said).Replicas.Select(replica => replica.State);

    private static Said Report(
        string node,
        ulong epoch,
        ulong lsn,
        RangeConfiguration? configuration,
        ReplicaState state = ReplicaState.Member,
        bool leads = false
    ) =>
        new(
            node,
            new ReplicaReport
            {
                Range = Range,
                Replica = Array.Find(Ids, replica => replica.Node == node)!.Id,
                State = state,
                Role = leads ? ReplicaRole.Leader : ReplicaRole.Follower,
                Applied = new Lsn(lsn - (leads ? 1UL : 0)),
                Epoch = new Epoch(epoch),
                Lsn = new Lsn(lsn),
                Configuration = configuration,
            }
        );

    /// <summary>Nodes that say nothing are silent.</summary>
    private static RangeStatus Build(params Said[] said) =>
        RangeStatusBuilder.Build(Descriptor, KeyspaceFamily.Strong, ReportsOf(said));

    private static NodeReports ReportsOf(Said[] said) =>
        new(said.ToDictionary(replica => replica.Node, NodeReport? (replica) => new NodeReport("", [replica.Report])));

    private sealed record Said(string Node, ReplicaReport Report)
    {
        public Said With(Func<ReplicaReport, ReplicaReport> change) => this with { Report = change(Report) };
    }
}
