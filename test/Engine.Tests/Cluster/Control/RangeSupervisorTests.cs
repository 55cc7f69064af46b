using System.Collections.Immutable;
using GrainDb.Engine.Control;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Tests.Control;

/// <summary>
/// The range's order is a, b, c. Unless a test says otherwise, c leads, and both others are caught up.
/// </summary>
public sealed class RangeSupervisorTests
{
    private static readonly ReplicaDescriptor[] Voters =
    [
        .. "abc".Select(name => new ReplicaDescriptor($"{name}", new Guid(name, 0, 0, new byte[8]))),
    ];
    private static readonly NodeVerdict Up = new() { Liveness = Liveness.Answering };

    private readonly RangeSupervisor _supervisor = new(ControlOptions.Default);
    private ImmutableDictionary<string, NodeVerdict> _nodes = Voters.ToImmutableDictionary(
        voter => voter.Node,
        _ => Up
    );
    private ReplicaFacts _replica = new()
    {
        State = LeaderState.Leading,
        Voters = Voters,
        CaughtUp = Voters[..2],
    };
    private TimeSpan _now;

    private RangeFacts Facts => new("c", Voters, _replica, new HealthView(_nodes));

    [Theory]
    [InlineData(false, false, 600)]
    [InlineData(true, false, 100)]
    [InlineData(false, true, 2100)]
    public void A_voter_waits_for_those_before_it_that_can_lead(bool isOtherSilent, bool isFull, int milliseconds)
    {
        if (isOtherSilent)
            Set("b", new() { Liveness = Liveness.Silent });
        _replica = new()
        {
            State = LeaderState.Following,
            LeaderNode = "a",
            IsPaused = isFull,
            LeaseOverFor = TimeSpan.FromMilliseconds(milliseconds),
        };
        Assert.Null(Tick(Facts));
        _replica = _replica with { LeaseOverFor = TimeSpan.FromMilliseconds(milliseconds + 1) };
        Assert.Null(Tick(Facts with { IsDraining = true }));
        Assert.Equal(new SupervisorEffect.Campaign(ElectionReason.LeaderSilent, IsRepeated: false), Tick(Facts));
        Assert.Null(Tick(Facts, after: 0.9));
        Assert.Equal(new SupervisorEffect.Campaign(ElectionReason.LeaderSilent, IsRepeated: true), Tick(Facts));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void An_idle_range_gets_a_leader_only_if_it_is_always_led_and_has_a_majority(bool isLed, bool hasMajority)
    {
        _replica = new();
        Set("a", default);
        Set("b", hasMajority ? Up : default);
        var facts = Facts with { IsAlwaysLed = isLed };
        Assert.Null(Tick(facts));
        Assert.Equal(isLed && hasMajority, Tick(facts, after: 3) is SupervisorEffect.Campaign);
    }

    [Fact]
    public void A_transferee_waits_longer_after_each_lost_election_until_it_wins_one_or_much_time_passes()
    {
        Assert.Equal([5, 10, 20, 40, 80, 120, 120], Enumerable.Range(0, 7).Select(_ => SecondsAfterLosing()));
        _supervisor.Step(new SupervisorInput.TransfereeElected("a"), _now);
        Assert.Equal(5, SecondsAfterLosing());
        Assert.False(_supervisor.IsIdle(_now));
        _now += TimeSpan.FromMinutes(5);
        Assert.True(_supervisor.IsIdle(_now));
        Assert.Equal(5, SecondsAfterLosing());
    }

    [Fact]
    public void A_leader_waits_for_a_node_to_settle_unless_its_own_clock_is_wrong()
    {
        Set("a", Up with { IsSettling = true });
        Assert.Null(Transferee(Facts));
        Set("c", Up with { HasWrongClock = true });
        Assert.Equal("a", Transferee(Facts));
    }

    [Fact]
    public void A_leader_keeps_its_range_from_a_node_that_lacks_records_or_memory()
    {
        Assert.Null(Transferee(Facts with { Replica = _replica with { CaughtUp = [Voters[1]] } }));
        Assert.Null(Transferee(Facts with { Replica = _replica with { WithFullMemory = [Voters[0]] } }));
    }

    [Fact]
    public void A_busy_leader_hands_over_to_a_node_that_lacks_only_the_newest_batch() =>
        Assert.Equal(
            "a",
            Transferee(Facts with { Replica = _replica with { CaughtUp = [], KeepingUp = Voters[..2] } })
        );

    [Fact]
    public void A_full_leader_passes_over_a_dead_follower_that_had_everything()
    {
        Set("a", default);
        Assert.Equal("b", Transferee(FullFor(seconds: 2, "RRO")));
    }

    [Theory]
    [InlineData("RRU", "a")]
    [InlineData("ORU", "b")]
    [InlineData("URO", "b")]
    [InlineData("URU", null)]
    [InlineData("OOO", null)]
    [InlineData("UUU", null)]
    public void A_full_leader_needs_a_successor_with_room_and_a_majority_for_its_first_record(
        string disks,
        string? successor
    ) => Assert.Equal(successor, Transferee(FullFor(seconds: 2, disks)));

    [Fact]
    public void A_full_leader_waits_until_the_others_have_measured_their_disks() =>
        Assert.Null(Transferee(FullFor(seconds: 1, "RRU")));

    [Theory]
    [InlineData("RUO", "a")]
    [InlineData("ORO", null)]
    [InlineData("RUU", null)]
    public void A_full_node_whose_log_has_room_asks_the_same_of_a_preferred_node_and_of_a_move(
        string disks,
        string? successor
    )
    {
        var facts = FullFor(seconds: 2, disks) with { Replica = _replica, IsNodeFull = true };
        Assert.Equal(successor, Transferee(facts));
        Assert.Equal(successor, Transferee(facts with { MoveTarget = ["a", "d", "e"] }));
    }

    [Fact]
    public void A_damaged_leader_hands_over_at_once_whatever_the_disks_say()
    {
        _replica = _replica with { IsDamaged = true };
        Assert.Equal("a", Transferee(FullFor(seconds: 0, "UUU")));
    }

    [Fact]
    public void A_moving_range_changes_its_leader_only_if_that_must_leave()
    {
        Assert.Null(Transferee(Facts with { MoveTarget = ["a", "c", "d"] }));
        Assert.Equal("b", Transferee(Facts with { MoveTarget = ["d", "b", "a"] }));
    }

    [Fact]
    public void Steps_for_voters_run_one_at_a_time_and_before_a_handover_and_those_for_readers_after_it()
    {
        Assert.IsType<SupervisorEffect.RunJobStep>(Tick(Facts, DueStep.Voters));
        Assert.Null(Tick(Facts, DueStep.Voters));
        Assert.False(_supervisor.IsIdle(_now));
        _supervisor.Step(new SupervisorInput.JobStepEnded(), _now);
        Assert.IsType<SupervisorEffect.ReadCatalog>(Tick(Facts, DueStep.Readers));
        Assert.IsType<SupervisorEffect.RunJobStep>(Tick(Facts with { Self = "a" }, DueStep.Readers));
    }

    [Fact]
    public void A_leader_abandons_its_range_when_most_voters_are_in_unreachable_regions()
    {
        Set("a", new() { CutOffRegion = "eu" });
        Assert.IsType<SupervisorEffect.ReadCatalog>(Tick(Facts));
        Set("b", new() { CutOffRegion = "eu" });
        Assert.IsType<SupervisorEffect.StepDown>(Tick(Facts, after: 0));
    }

    /// <summary>The disks of a, b and c each have Room, are On their reserve, or are Used up.</summary>
    private RangeFacts FullFor(double seconds, string disks)
    {
        var facts = Facts with
        {
            Replica = _replica with { IsDiskFull = true },
            Disks = Voters.Zip(disks).ToDictionary(each => each.First.Node, each => StateOf(each.Second)),
        };
        Tick(facts);
        _now += TimeSpan.FromSeconds(seconds);
        return facts;

        static DiskState StateOf(char letter) => (DiskState)"UOR".IndexOf(letter, StringComparison.Ordinal);
    }

    private void Set(string node, NodeVerdict verdict) => _nodes = _nodes.SetItem(node, verdict);

    private SupervisorEffect? Tick(RangeFacts facts, DueStep due = DueStep.None, double after = 1) =>
        _supervisor.Step(new SupervisorInput.Tick(facts, due), _now += TimeSpan.FromSeconds(after));

    private string? Transferee(RangeFacts facts) =>
        (_supervisor.Step(new SupervisorInput.CatalogRead(facts), _now) as SupervisorEffect.HandOver)?.Node;

    private int SecondsAfterLosing()
    {
        _supervisor.Step(new SupervisorInput.TransfereeAsked("a"), _now);
        return Enumerable.Range(1, 200).First(_ => Tick(Facts) is not null);
    }
}
