using GrainDb.Engine.Jobs.Recovery;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Planning;

/// <summary>Which ranges a recovery takes, and which transactions it calls torn.</summary>
public sealed class RecoveryPlanTests
{
    private readonly RegionCatalog _catalog = new(5, "eu");

    public RecoveryPlanTests() => _catalog.Create(new() { Name = "shop", ReplicationFactor = 5 });

    private RangeDescriptor Range => _catalog.Snapshot.FindKeyspace("shop")!.Ranges[0];

    [Fact]
    public void The_highest_epoch_wins_over_the_longest_log() =>
        Assert.Equal("eu2", Assert.Single(Find("eu3 eu4 eu5", On("eu1", 1, 9), On("eu2", 2, 5))).Source!.Replica.Node);

    /// <param name="ids">Of the ranges in the order of their keys. The last one is lost.</param>
    /// <param name="generation">Of them all: 1 if none was ever split.</param>
    /// <param name="expected">The nearest comes first.</param>
    [Theory]
    [InlineData(new[] { 1, 2, 3, 4 }, 1, new long[0])]
    [InlineData(new[] { 1, 2, 3, 4 }, 2, new long[] { 3, 2, 1 })]
    [InlineData(new[] { 1, 3, 2, 4 }, 2, new long[] { 2, 1 })]
    [InlineData(new[] { 1, 2, 5, 4 }, 2, new long[] { 2, 1 })]
    public void An_ancestor_was_split_and_is_older_than_all_ranges_up_to_the_lost_one(
        int[] ids,
        int generation,
        long[] expected
    )
    {
        var all = Array.ConvertAll(ids, id => Range with { Id = new(id), Generation = generation });

        Assert.Equal(expected, RecoveryPlan.FindSplitAncestors(all[^1], all).Select(id => id.Value));
    }

    [Fact]
    public void A_node_that_is_only_down_still_counts() => Assert.Empty(Find("eu4 eu5", On("eu1"), On("eu2")));

    [Fact]
    public void A_node_that_is_down_may_have_the_newest_log() =>
        Assert.StartsWith(
            "node eu2 is down",
            Assert.Throws<GrainDbException>(() => Find("eu3 eu4 eu5", On("eu1"))).Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void A_replica_that_has_lost_records_does_not_count() =>
        Assert.Single(Find("eu4 eu5", On("eu1"), On("eu2"), On("eu3") with { CanVote = false }));

    [Theory]
    [InlineData(5, 2, false)]
    [InlineData(5, 3, true)]
    [InlineData(4, 2, true)]
    public void The_logs_are_asked_unless_a_majority_of_the_voters_is_open(int voters, int idle, bool areAsked)
    {
        _catalog.Create(new() { Name = "bank", ReplicationFactor = voters });
        var range = _catalog.Snapshot.FindKeyspace("bank")!.Ranges[0];
        var reports = range.Replicas.Select(
            (voter, index) =>
            {
                var state = index < idle ? ReplicaState.Idle : ReplicaState.Member;
                var report = new ReplicaReport
                {
                    Range = range.Id,
                    Replica = voter.Id,
                    State = state,
                };
                return (voter.Node, new NodeReport("", [report]));
            }
        );

        Assert.Equal(
            areAsked,
            new RecoveryPlan(_catalog.Snapshot, new([], "bank"), reports.ToDictionary()).Doubtful.Any()
        );
    }

    [Fact]
    public void A_plan_has_no_more_keyspaces_than_one_write_takes()
    {
        var ranges = Enumerable.Range(0, 3000).Select(index => Range with { Keyspace = $"k{index}" }).ToList();

        Assert.Equal(SuccessionRows.MaxKeyspaces, SuccessionRows.CountFitting(ranges, 2000));
        Assert.Equal(2000, SuccessionRows.CountFitting(ranges.Select(_ => Range), 2000));
    }

    [Fact]
    public void A_change_of_voters_needs_both_majorities()
    {
        var joint = new RangeConfiguration([Range.On("eu1")!, Range.On("eu4")!, Range.On("eu5")!], Range.Replicas);
        Assert.Single(Find("eu4 eu5", On("eu1", lsn: 2) with { Configuration = joint }, On("eu2"), On("eu3")));
    }

    [Fact]
    public void A_range_whose_split_the_catalog_has_lost_is_replaced() =>
        Assert.Single(Find("eu4 eu5", On("eu1") with { Generation = 2 }, On("eu2"), On("eu3")));

    [Fact]
    public void Another_last_record_is_another_plan() =>
        Assert.NotEqual(
            RecoveryPlan.DigestOf(Find("eu2 eu3 eu4 eu5", On("eu1"))),
            RecoveryPlan.DigestOf(Find("eu2 eu3 eu4 eu5", On("eu1", lsn: 2)))
        );

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(false, true, false)]
    [InlineData(true, true, true)]
    public void A_commit_is_torn_unless_its_anchor_can_still_decide_an_intent(
        bool isSettled,
        bool hasIntent,
        bool isTorn
    )
    {
        var id = new TransactionId(new(1), 1);
        TransactionPart[] parts =
        [
            new(id, "bank", IsLost: false, IsAnchor: true),
            new(id, "shop", IsLost: true, IsAnchor: false),
        ];
        var stranded = new StrandedRange(Range, [], On("eu1"))
        {
            Content = new(0, default, [], hasIntent ? [id] : [], []),
        };
        Assert.Equal(isTorn, RangeRecovery.FindTorn([stranded], [new([], [], isSettled ? parts[..1] : parts)]).Any());
    }

    private ReplicaRemains On(string node, ulong epoch = 1, ulong lsn = 1) =>
        new(Range.Id, Range.On(node)!, new(epoch), new(lsn), default, new(Range.Replicas, []), CanVote: true, []);

    private List<StrandedRange> Find(string lost, params ReplicaRemains[] remains) =>
        new RecoveryPlan(
            _catalog.Snapshot,
            new(lost.Split(' '), null),
            remains.ToDictionary(
                each => each.Replica.Node,
                each => new NodeReport("", [new() { Range = each.Holder, Replica = each.Replica.Id }])
            )
        ).FindStranded([Range], remains.ToLookup(each => each.Holder), []);
}
