using CsCheck;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Time;

/// <summary>Several nodes that compare their clocks, in one thread.</summary>
public sealed class ClockAgreementTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan MaxOffset = HybridLogicalClock.DefaultMaxOffset;
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(1);

    private static readonly string[] Names = ["a", "b", "c"];

    private readonly Dictionary<string, Node> _nodes = Names.ToDictionary(name => name, name => new Node(name, Start));

    public ClockAgreementTests() => Compare();

    /// <summary>One host, or virtual machines of one: everybody follows, and nobody goes back.</summary>
    [Theory]
    [InlineData(90)]
    [InlineData(8 * 3600)]
    public void After_all_clocks_were_ahead_and_set_right_nodes_go_on_accepting_each_other(int seconds)
    {
        SetAll(TimeSpan.FromSeconds(seconds));
        Compare();
        AssertAccepted();
        SetAll(TimeSpan.Zero);
        AssertAccepted();
        for (var round = 0; round < 100; round++)
        {
            Advance(Round);
            AssertAccepted();
            Compare();
            AssertAccepted();
        }

        Assert.All(_nodes.Values, node => Assert.True(node.Time.Lead > TimeSpan.FromSeconds(seconds - 3)));
    }

    [Theory]
    [InlineData(90)]
    [InlineData(-90)]
    [InlineData(8 * 3600)]
    public void A_clock_that_is_off_alone_is_named_and_moves_no_timestamp(int seconds)
    {
        _nodes["b"].SetWall(Start.AddSeconds(seconds));
        Compare();

        Assert.All(_nodes.Values, node => Assert.Equal(seconds, Assert.Single(node.Verdict.Off).Ahead.TotalSeconds));
        Assert.All(_nodes.Values, node => Assert.Equal("b", node.Verdict.Off[0].Node));
        AssertAccepted();
        AssertNear(Start);

        _nodes["b"].SetWall(Start);
        Compare();
        Assert.All(_nodes.Values, node => Assert.Empty(node.Verdict.Off));
        AssertAccepted();
        AssertNear(Start);
    }

    [Fact]
    public void A_node_that_starts_with_a_wrong_clock_takes_the_others_time()
    {
        _nodes["b"] = new Node("b", Start.AddHours(8));
        Compare();
        Assert.Equal("b", Assert.Single(_nodes["b"].Verdict.Off).Node);
        AssertNear(Start);
    }

    /// <summary>
    /// Its log has timestamps of when the clocks were wrong; the others slept then. They follow, so that all of them
    /// can go on.
    /// </summary>
    [Fact]
    public void Nodes_follow_timestamps_that_one_of_them_gave_out()
    {
        _nodes["b"].Clock.Restore(Timestamp.FromTime(Start.AddHours(8)));
        Assert.False(_nodes["a"].Clock.TryReceive(_nodes["b"].Clock.Now()));
        Compare();
        AssertAccepted();
        AssertNear(Start.AddHours(8));
        Assert.All(_nodes.Values, node => Assert.True(node.Clock.IsApart));
    }

    [Fact]
    public void They_do_not_follow_timestamps_with_which_nobody_could_write()
    {
        _nodes["b"].Clock.Restore(Timestamp.FromTime(Start + DatabaseTime.MaxLead + TimeSpan.FromHours(1)));
        Compare();
        Assert.Equal(TimeSpan.Zero, _nodes["a"].Time.Lead);
        Assert.NotNull(WriteRefusal.CheckWrite(_nodes["b"].Clock));
        Assert.Null(WriteRefusal.CheckWrite(_nodes["a"].Clock));
    }

    /// <summary>
    /// Any minority jumps anywhere, is set right, and the majority jumps too: no node refuses another for longer than a
    /// round, and time never goes back.
    /// </summary>
    [Fact]
    public void Whatever_wall_clocks_do_nodes_with_a_majority_accept_each_other_after_a_round() =>
        Gen.Select(Gen.Int[0, 2], Gen.Int[-100_000, 80_000], Gen.Bool, Gen.Int[0, 5_000])
            .Array[1, 30]
            .Sample(steps =>
            {
                var test = new ClockAgreementTests();
                var common = TimeSpan.Zero;
                var elapsed = TimeSpan.Zero;
                var last = test._nodes.ToDictionary(node => node.Key, node => node.Value.Clock.Now());
                foreach (var (node, seconds, isAll, milliseconds) in steps)
                {
                    var offset = TimeSpan.FromSeconds(seconds);
                    common = isAll ? offset : common;
                    foreach (var name in Names)
                        test._nodes[name].SetWall(Start + elapsed + (name == Names[node] ? offset : common));
                    elapsed += TimeSpan.FromMilliseconds(milliseconds);
                    test.Advance(TimeSpan.FromMilliseconds(milliseconds));
                    test.Compare();
                    test.AssertAccepted();
                    foreach (var name in Names)
                    {
                        var now = test._nodes[name].Clock.Now();
                        Assert.True(now > last[name]);
                        last[name] = now;
                    }
                }
            });

    private void SetAll(TimeSpan ahead)
    {
        foreach (var node in _nodes.Values)
            node.SetWall(Start + ahead);
    }

    private void Advance(TimeSpan by)
    {
        foreach (var node in _nodes.Values)
            node.Clocks.Advance(by);
    }

    /// <summary>A round of each, one after the other, and another one for what the first ones changed.</summary>
    private void Compare()
    {
        foreach (var node in Names.Concat(Names).Select(name => _nodes[name]))
        {
            foreach (var other in _nodes.Values.Where(other => other != node))
                node.Agreement.Note(
                    other.Name,
                    ClockAgreement.Read(other.Clocks, other.Time),
                    node.Clocks.GetTimestamp()
                );
            node.Verdict = node.Agreement.Conclude([.. Names.Where(name => name != node.Name)], mayBegin: true);
        }
    }

    private void AssertAccepted()
    {
        foreach (var from in _nodes.Values)
        {
            var sent = from.Clock.Now();
            Assert.All(_nodes.Values, to => Assert.True(to.Clock.TryReceive(sent), $"{to.Name} refuses {from.Name}"));
        }
    }

    private void AssertNear(DateTimeOffset time) =>
        Assert.All(_nodes.Values, node =>
            Assert.True((node.Time.GetUtcNow() - time).Duration() <= MaxOffset, $"{node.Name}: {node.Time.GetUtcNow()}")
        );

    private sealed class Node
    {
        public Node(string name, DateTimeOffset wall)
        {
            Name = name;
            Clocks = new MachineClocks(wall);
            Time = new DatabaseTime(Clocks, MaxOffset);
            Clock = new HybridLogicalClock(Time, MaxOffset);
            Agreement = new ClockAgreement(name, Clocks, Time, MaxOffset);
        }

        public string Name { get; }

        public MachineClocks Clocks { get; }

        public DatabaseTime Time { get; }

        public HybridLogicalClock Clock { get; }

        public ClockAgreement Agreement { get; }

        public ClockVerdict Verdict { get; set; } = new(null, [], []);

        public void SetWall(DateTimeOffset wall) => Clocks.Wall = wall;
    }
}
