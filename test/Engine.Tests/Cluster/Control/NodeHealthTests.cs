using GrainDb.Engine.Control;

namespace GrainDb.Engine.Tests.Control;

public sealed class NodeHealthTests
{
    private static readonly HashSet<string> None = [];
    private static readonly Dictionary<string, string> NoCuts = [];

    private readonly NodeHealth _health = new("a", ControlOptions.Default, lostAfter: () => TimeSpan.FromSeconds(300));

    public NodeHealthTests() => Up(0, "a1", "b1");

    private NodeVerdict B => _health.View["b"];

    [Fact]
    public void A_node_that_hangs_gets_one_ping_and_leads_nothing_after_five_rounds_until_it_answers()
    {
        var ping = Assert.Single(Round());
        for (var missed = 1; missed <= 5; missed++)
        {
            Assert.Empty(Round());
            Assert.Equal((missed >= 2, missed < 5), (B.IsSuspected, _health.View.CanLead("b")));
        }

        Step(new HealthInput.PingEnded(ping, IsAnswered: false));
        Assert.Equal([ping], Round());
        Assert.True(B.IsSilent);
        Step(new HealthInput.PingEnded(ping, IsAnswered: true));
        Assert.Equal(Liveness.Answering, B.Liveness);
    }

    [Fact]
    public void The_answer_of_a_former_instance_says_nothing_of_the_new_one()
    {
        var old = Assert.Single(Round());
        Up(0, "a1", "b2");
        Silence();
        Step(new HealthInput.PingEnded(old, IsAnswered: true));
        Assert.True(B.IsSilent);
    }

    [Fact]
    public void A_node_with_a_wrong_clock_ranks_before_a_silent_one()
    {
        Silence();
        Step(new HealthInput.WrongClocks(["a"]));
        Up(0, "a1", "b1", "c1");
        Assert.Equal(["c", "a", "b"], _health.View.Rank(["dead", "b", "a", "c"]));
    }

    [Fact]
    public void A_stop_notice_ends_with_the_restart_and_the_node_then_settles_for_two_seconds()
    {
        Step(new HealthInput.StopNotice("b"));
        Assert.Equal((false, false), (_health.View.CanLead("b"), B.IsSettling));
        Up(5, "a1");
        Up(10, "a1", "b2");
        Round(11.999);
        Assert.Equal((true, true), (_health.View.CanLead("b"), B.IsSettling));
        Round(12);
        Assert.False(B.IsSettling);
    }

    [Fact]
    public void A_node_is_lost_after_it_was_dead_without_a_break()
    {
        Up(10, "a1");
        Up(200, "a1", "b2");
        Up(201, "a1");
        Round(500);
        Assert.Equal(Liveness.Dead, B.Liveness);
        Round(501);
        Assert.Equal(Liveness.Lost, B.Liveness);
    }

    [Fact]
    public void A_member_that_the_catalog_lists_as_lost_stays_so_until_it_is_up()
    {
        string[] members = ["b", "c", "d"];
        Step(new HealthInput.Members(members, new HashSet<string> { "b", "c" }), seconds: 1000);
        Assert.Equal(
            [Liveness.Answering, Liveness.Lost, Liveness.Dead],
            members.Select(name => _health.View[name].Liveness)
        );
    }

    [Fact]
    public void A_node_of_another_region_gets_no_ping()
    {
        Step(
            new HealthInput.Membership(
                new Dictionary<string, string> { ["b"] = "b1" },
                new HashSet<string> { "b" },
                NoCuts
            )
        );
        Assert.Empty(Round());
    }

    [Fact]
    public void A_ping_whose_end_is_never_reported_is_sent_again() =>
        Assert.Equal([1, 20, 40], Enumerable.Range(1, 40).Where(_ => Round().Count > 0).ToList());

    private void Silence()
    {
        for (var round = 0; round < 6; round++)
            Round();
    }

    /// <summary>An instance begins with the name of its node.</summary>
    private void Up(double seconds, params string[] instances) =>
        Step(new HealthInput.Membership(instances.ToDictionary(instance => instance[..1]), None, NoCuts), seconds);

    private IReadOnlyList<NodePing> Round(double seconds = 0) => Step(new HealthInput.PingRound(), seconds);

    private IReadOnlyList<NodePing> Step(HealthInput input, double seconds = 0) =>
        _health.Step(input, TimeSpan.FromSeconds(seconds));
}
