using System.Collections.Immutable;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Colocation;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Tests.Planning;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Tests.Jobs;

/// <summary>
/// Range number n has the primary eu(n mod 3 + 1). Each node has one processor. eu3 coordinates, unless a test says
/// otherwise, and eu2 has the least load.
/// </summary>
public sealed class LeaderGroupTests
{
    private static readonly string[] Nodes = ["eu1", "eu2", "eu3"];
    private static readonly HealthView Health = new(
        Nodes.ToImmutableDictionary(node => node, _ => new NodeVerdict { Liveness = Liveness.Answering })
    );

    private readonly RegionCatalog _catalog = new(3, "eu");
    private readonly RecentLoad _load = new();
    private readonly GroupEnds _ends = new();
    private readonly List<RangeId> _ids = [];
    private double[] _cores = [0.2, 0.1, 0.2];
    private string _coordinator = "eu3";
    private bool _shareMachine;
    private TimeSpan _now;

    public LeaderGroupTests() =>
        Create(new() { Name = "data", SplitKeys = [.. Enumerable.Range(1, 11).Select(key => new[] { (byte)key })] });

    [Fact]
    public void A_steady_pair_gets_the_primary_with_the_least_load_and_keeps_its_replicas_in_order()
    {
        Run(4, (0, 1, 10));
        Assert.Empty(_catalog.Snapshot.LeaderGroups);

        Run(1, (0, 1, 10));

        Assert.Equal(["eu2", "eu1", "eu3"], Range(0).Candidates);
        Assert.Equal(["eu1", "eu2", "eu3"], Range(0).Nodes);
        Assert.Same(Range(0), _catalog.Snapshot.FindKeyspace("data")!.Ranges[0]);
    }

    /// <summary>Only a round asks the nodes and writes the row, so the job needs neither to tell its steps.</summary>
    [Fact]
    public void No_round_runs_until_the_last_node_of_0_7_0_is_upgraded()
    {
        var job = new LeaderColocation(nodes: null!, catalog: null!, agreedNow: null!, time: null!, logger: null!);
        var last = _catalog.Snapshot.FindNode("eu3")!;

        _catalog.Write(last with { RecordFormat = NodeRow.FormatOf070 });
        Assert.Empty(job.Next(_catalog.Snapshot));

        _catalog.Write(last with { RecordFormat = NodeRow.FormatOf080 });
        Assert.Single(job.Next(_catalog.Snapshot));
    }

    [Fact]
    public void The_load_of_a_node_counts_for_its_weight()
    {
        _catalog.Write(_catalog.Snapshot.FindNode("eu1")! with { Weight = 3 });
        Run(5, (0, 1, 10));
        Assert.Equal("eu1", Range(1).ColocatedOn);
    }

    [Fact]
    public void A_primary_that_coordinates_most_commits_comes_first()
    {
        _coordinator = "eu1";
        Run(5, (0, 1, 10));
        Assert.Equal("eu1", Range(1).ColocatedOn);
    }

    [Theory]
    [InlineData(0, 1, 9)]
    [InlineData(0, 3, 1000)]
    public void A_rare_pair_and_one_with_one_primary_get_no_group(int low, int high, double rate)
    {
        Run(20, (low, high, rate));
        Assert.Empty(_catalog.Snapshot.LeaderGroups);
    }

    [Theory]
    [InlineData(8, 8)]
    [InlineData(9, 0)]
    public void A_group_has_at_most_eight_ranges(int ranges, int colocated)
    {
        Run(20, [.. Enumerable.Range(1, ranges - 1).Select(other => (0, other, 50.0))]);
        Assert.Equal(colocated, _catalog.Snapshot.Ranges.Count(range => range.ColocatedOn is not null));
    }

    [Fact]
    public void A_pair_whose_ranges_commit_more_with_others_gets_no_group()
    {
        Run(20, [(0, 1, 11), .. Enumerable.Range(2, 10).Select(other => (0, other, 9.0))]);
        Assert.Empty(_catalog.Snapshot.LeaderGroups);
    }

    [Fact]
    public void A_third_range_does_not_gather_the_partitions_of_a_hashed_keyspace()
    {
        Create(
            new()
            {
                Name = "hashed",
                Partitioning = KeyspacePartitioning.Hash,
                Partitions = 2,
            }
        );
        Run(20, (2, 12, 50), (2, 13, 50));
        Assert.Empty(_catalog.Snapshot.LeaderGroups);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, "eu2")]
    public void Busy_nodes_take_leaders_only_from_their_own_machine(bool shareMachine, string? expected)
    {
        (_shareMachine, _cores) = (shareMachine, [0.45, 0.35, 0.1]);
        Run(20, (0, 1, 50));
        Assert.Equal(expected, Range(0).ColocatedOn);
    }

    [Fact]
    public void An_overloaded_node_keeps_its_group_while_no_other_primary_has_room()
    {
        Run(5, (0, 1, 50));
        _cores = [0.6, 0.9, 0.1];
        Run(60, (0, 1, 50));
        Assert.Equal("eu2", Range(0).ColocatedOn);

        _cores = [0.4, 0.9, 0.1];
        Run(40, (0, 1, 50));
        Assert.Null(Range(0).ColocatedOn);
    }

    [Fact]
    public void A_quiet_range_leaves_a_busy_group_and_an_ended_group_is_forgotten()
    {
        Run(5, (0, 1, 50), (0, 2, 50));
        Run(610, (0, 1, 6));
        Assert.Equal(("eu3", null), (Range(0).ColocatedOn, Range(2).ColocatedOn));

        Run(610);
        Assert.Equal(1, Assert.Single(_catalog.Snapshot.LeaderGroups).Ends);
        _now += ColocationRules.Pauses.First + ColocationRules.Memory;
        Run(1);
        Assert.Empty(_catalog.Snapshot.LeaderGroups);
    }

    [Theory]
    [InlineData("split or merge")]
    [InlineData("move")]
    [InlineData("no voter")]
    [InlineData("pin")]
    [InlineData("another home")]
    [InlineData("drain")]
    [InlineData("balancer off")]
    public void A_choice_stops_counting_at_once(string change)
    {
        _catalog.Join("us", 3);
        Run(5, (0, 1, 50));
        var range = Range(0);
        Assert.Equal("eu2", range.ColocatedOn);

        var data = _catalog.Keyspace("data");
        _catalog.Write(
            change switch
            {
                "split or merge" => Row(range with { Generation = range.Generation + 1 }),
                "move" => MetaChange.Put(MetaRows.MoveKey(range.Id), new MoveRow(range.Id, "", ["eu1", "eu2"])),
                "no voter" => Row(range with { Replicas = [range.Replicas[0], range.Replicas[2]] }),
                "pin" => Row(range with { PinnedOn = "eu1" }),
                "another home" => MetaChange.Put(data with { Regions = new() { Home = "us" } }, KeyspaceState.Active),
                "drain" => MetaChange.Put(
                    MetaRows.NodeKey("eu2"),
                    _catalog.Snapshot.FindNode("eu2")! with
                    {
                        State = Interfaces.Ring.NodeState.Draining,
                    }
                ),
                _ => MetaChange.Put(MetaRows.BalancerKey, new BalancerRow("", IsOff: true)),
            }
        );

        Assert.Equal("eu1", Range(0).Candidates.First());
        Run(1);
        Assert.DoesNotContain(range.Id, _catalog.Snapshot.LeaderGroups.SelectMany(group => group.Ranges));
    }

    [Fact]
    public void Other_leaders_come_to_a_pinned_one_and_two_pinned_ones_stay_apart()
    {
        _catalog.Write(Row(Range(0) with { PinnedOn = "eu1" }));
        _catalog.Write(Row(Range(3) with { PinnedOn = "eu1" }), Row(Range(4) with { PinnedOn = "eu2" }));

        Run(20, (0, 1, 50), (3, 4, 50));

        Assert.Equal(("eu1", null, null), (Range(1).ColocatedOn, Range(3).ColocatedOn, Range(4).ColocatedOn));
    }

    [Fact]
    public void A_pin_ends_for_good_when_the_balancer_chooses_another_primary()
    {
        var pinned = Range(0) with { PinnedOn = "eu1" };

        Assert.True(OperationRows.WithOrder(pinned, ["eu1", "eu3", "eu2"]).IsPinned);
        Assert.False(OperationRows.WithOrder(OperationRows.WithOrder(pinned, ["eu2"]), ["eu1"]).IsPinned);
    }

    [Fact]
    public void Two_groups_become_one_only_when_one_of_them_is_ten_minutes_old()
    {
        Run(20, (0, 1, 50), (2, 3, 50));
        Run(500, (0, 1, 50), (2, 3, 50), (1, 2, 50));
        Assert.Equal(["eu2", "eu3"], _catalog.Snapshot.LeaderGroups.Select(group => group.Node));

        Run(100, (0, 1, 50), (2, 3, 50), (1, 2, 50));
        Assert.Equal(4, Assert.Single(_catalog.Snapshot.LeaderGroups).Members.Length);
    }

    [Fact]
    public void The_table_of_pairs_is_bounded_and_leaves_out_what_must_stay_spread()
    {
        var commits = new JointCommits();
        var hashed = new KeyspaceDescriptor { Name = "hashed", Partitioning = KeyspacePartitioning.Hash };
        var (plain, system) = (_catalog.Keyspace("data"), new KeyspaceDescriptor { Name = "system.calls" });

        commits.Count(Part(3, hashed), [Part(2, hashed), Part(1, plain), Part(4, system)]);

        Assert.Equal(
            [new(new(1), new(3), 0.5), new PairRate(new(1), new(2), 0.5)],
            commits.Take(TimeSpan.FromSeconds(2))
        );
        for (var other = 2; other < 10 * JointCommits.MaxPairs; other++)
        {
            commits.Count(Part(1, plain), [Part(other, plain)]);
            commits.Count(Part(0, plain), [Part(1, plain)]);
        }

        var rates = commits.Take(TimeSpan.FromSeconds(1));
        Assert.Equal(JointCommits.MaxPairs, rates.Length);
        Assert.Equal((10 * JointCommits.MaxPairs) - 2, rates.Max(pair => pair.PerSecond));

        static CommitParticipant Part(int range, KeyspaceDescriptor keyspace) => new(new(range), keyspace, null!);
    }

    private static MetaChange Row(RangeDescriptor range) => MetaChange.Put(MetaRows.RangeKey(range.Id), range);

    private RangeDescriptor Range(int number) => _catalog.Snapshot.FindRange(_ids[number])!;

    private void Create(KeyspaceDescriptor keyspace)
    {
        _catalog.Create(keyspace);
        foreach (var range in _catalog.Snapshot.FindKeyspace(keyspace.Name)!.Ranges)
        {
            _catalog.Write(Row(OperationRows.WithOrder(range, [Nodes[_ids.Count % 3], .. Nodes])));
            _ids.Add(range.Id);
        }
    }

    private void Run(int seconds, params (int Low, int High, double Rate)[] pairs)
    {
        for (; seconds > 0; seconds--)
        {
            _now += ColocationRules.Round;
            var (snapshot, now) = (_catalog.Snapshot, DateTimeOffset.UnixEpoch + _now);
            _load.Add(Nodes.ToDictionary(node => node, node => ReportOf(node, pairs)));
            _ends.Observe(snapshot, _load, _now);
            var change = _ends.FindChange(snapshot, now)
                ?? new GroupFormation(snapshot, _load, Health, now).FindChange();
            if (change is not null)
                _catalog.Write(change.ToRow(snapshot));
        }
    }

    /// <summary>All the work of a node is for the ranges of these pairs that it leads.</summary>
    private CommitLoad ReportOf(string node, (int Low, int High, double Rate)[] pairs)
    {
        var led = pairs
            .SelectMany(pair => new[] { Range(pair.Low), Range(pair.High) })
            .Distinct()
            .Where(range => range.Candidates.First() == node)
            .ToList();
        return new(
            _shareMachine ? "" : node,
            Processors: 1,
            _cores[Array.IndexOf(Nodes, node)],
            node == _coordinator
                ? [.. pairs.Select(pair => new PairRate(_ids[pair.Low], _ids[pair.High], pair.Rate))]
                : [],
            [.. led.Select(range => new LeaderShare(range.Id, 1.0 / led.Count))]
        );
    }
}
