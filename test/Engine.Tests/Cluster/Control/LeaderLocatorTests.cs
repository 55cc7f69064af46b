using System.Collections.Immutable;
using GrainDb.Engine.Control;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Tests.Control;

/// <summary>What a search costs. The simulator shows that it finds a leader.</summary>
public sealed class LeaderLocatorTests
{
    private static readonly TimeSpan Now = TimeSpan.FromHours(1);
    private static readonly ControlOptions Options = ControlOptions.Default;
    private static readonly RangeDescriptor Range = new(
        new(5),
        "shop",
        [],
        null,
        1,
        [new("a", Guid.Empty), new("b", Guid.Empty), new("c", Guid.Empty)]
    );
    private static readonly HealthView Health = new(
        Range
            .Nodes.Append("d")
            .ToImmutableDictionary(node => node, _ => new NodeVerdict { Liveness = Liveness.Answering })
    );
    private static readonly LeaderHint FollowsB = new("b", null, TimeSpan.FromSeconds(-0.5), TimeSpan.FromSeconds(1));

    private readonly RecentReports _reports = new();
    private readonly LeaderLocator _locator;

    public LeaderLocatorTests() => _locator = new("a", _reports, Options);

    [Fact]
    public void An_idle_range_costs_one_campaign_and_no_report()
    {
        _locator.Need(Range, LeaderNeed.OfRequest, Now);
        Assert.Equal([new LocatorEffect.AskToCampaign("a", ElectionReason.Request)], Run(Now));
        _locator.EndCampaign(Range.Id, "a", hasWon: true, Now);
        Assert.Equal([new LocatorEffect.End("a")], Run(Now));
    }

    [Fact]
    public void A_demand_asks_the_followed_leader_because_it_may_have_ended()
    {
        _locator.Need(Range, new(ElectionReason.Move), Now);
        Assert.Equal([new LocatorEffect.AskToCampaign("b", ElectionReason.Move)], Run(Now, FollowsB));
    }

    [Fact]
    public void A_node_that_has_just_started_takes_the_newest_reported_leader_and_does_not_campaign()
    {
        var start = TimeSpan.FromSeconds(1);
        _locator.Need(Range, LeaderNeed.OfRequest, start);
        Assert.Equal(Range.Nodes.Select(node => new LocatorEffect.RequestReport(node)), Run(start));
        _reports.Add("b", Leading(epoch: 3), start);
        _reports.Add("c", Leading(epoch: 4), start);
        Assert.Equal([new LocatorEffect.End("c")], Run(start));
        Assert.Equal("c", _locator.Guess(Range, default, Health, start));
    }

    [Fact]
    public void The_turn_of_a_node_that_neither_wins_nor_loses_ends()
    {
        _locator.Need(Range, LeaderNeed.OfRequest, Now);
        Run(Now);
        Assert.Empty(Run(Now + Options.ColdCampaignStagger).OfType<LocatorEffect.AskToCampaign>());
        Assert.Contains(new LocatorEffect.AskToCampaign("b", ElectionReason.Request), Run(Now + Options.SearchTime));
        Assert.Equal([new LocatorEffect.End(null)], Run(Now + (2 * Options.SearchTime)));
    }

    [Fact]
    public void A_node_that_hears_nobody_pauses_between_its_requests()
    {
        var deaf = new HealthView(
            Range.Nodes.ToImmutableDictionary(node => node, _ => new NodeVerdict { Liveness = Liveness.Silent })
        );
        _locator.Need(Range, LeaderNeed.OfRequest, Now);
        var effects = Enumerable
            .Range(0, 100)
            .Select(tick =>
                _locator.Step(Range.Id, leadsHere: false, default, deaf, Now + Options.ReportWait + new TimeSpan(tick))
            );
        Assert.Single(effects.OfType<LocatorEffect.AskToCampaign>());
    }

    private static NodeReport Leading(ulong epoch) =>
        new(
            "",
            [
                new()
                {
                    Range = Range.Id,
                    Replica = Guid.Empty,
                    Role = ReplicaRole.Leader,
                    Epoch = new(epoch),
                },
            ]
        );

    /// <summary>The effects until the search waits or ends.</summary>
    private List<LocatorEffect> Run(TimeSpan now, LeaderHint hint = default)
    {
        var effects = new List<LocatorEffect>();
        while (
            effects is not [.., LocatorEffect.End]
            && _locator.Step(Range.Id, leadsHere: false, hint, Health, now) is var effect and not LocatorEffect.Wait
        )
            effects.Add(effect);
        return effects;
    }
}
