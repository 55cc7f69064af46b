using GrainDb.Interfaces.Ring;
using GrainDb.Membership.Files;
using GrainDb.Membership.Leading;
using GrainDb.Membership.Table;
using GrainDb.Membership.Trust;
using GrainDb.Membership.Wire;

namespace GrainDb.Silo.Tests.Membership;

public sealed class RegionRulesTests
{
    private static readonly StoredToken Stored = JoinToken
        .Create(new string('0', 64))
        .ToStored("first", DateTimeOffset.UnixEpoch, TimeSpan.FromHours(1));

    private static readonly ClusterRecord Eu = new(
        1,
        "eu1",
        new Authority("certificate", "key"),
        [Stored],
        MembershipTableContent.Empty("").Next(7, [])
    )
    {
        Region = "eu",
        FirstRegion = "eu",
    };

    private static readonly RegionClaim First = new("us", "us1", Guid.NewGuid());

    private static readonly ClusterRecord Claimed = Eu with { Claims = [First] };

    [Fact]
    public void The_first_claim_is_stored_and_gets_the_authority_but_neither_tokens_nor_table()
    {
        var (answer, next) = RegionRules.Decide(Eu, First, []);

        Assert.Equal([First], next!.Claims);
        Assert.Equal(
            ("us", "eu", "eu1", Eu.Authority),
            (answer.Founding!.Region, answer.Founding.FirstRegion, answer.Founding.Founder, answer.Founding.Authority)
        );
        Assert.Equal((0, 0), (answer.Founding.Tokens.Count, answer.Founding.Table.Version));
    }

    [Fact]
    public void A_founder_that_lost_the_answer_gets_it_again()
    {
        var (answer, next) = RegionRules.Decide(Claimed, First, []);

        Assert.Equal("us", answer.Founding?.Region);
        Assert.Null(next);
    }

    [Fact]
    public void Each_region_has_one_founder()
    {
        var other = new RegionClaim("ap", "ap1", Guid.NewGuid());

        Assert.Equal(
            (new ClaimAnswer(Verdict.Done), null),
            RegionRules.Decide(Claimed, new("us", "us2", Guid.NewGuid()), [])
        );
        Assert.Equal(
            (new ClaimAnswer(Verdict.Done), null),
            RegionRules.Decide(Claimed, new("eu", "eu2", Guid.NewGuid()), [])
        );
        Assert.Equal([First, other], RegionRules.Decide(Claimed, other, []).Next!.Claims);
    }

    [Theory]
    [InlineData("us2", "us", false)]
    [InlineData("us1", "us", true)]
    [InlineData("eu2", "eu", true)]
    public void A_founder_with_an_empty_disk_joins_the_others_of_its_region_and_never_founds_again(
        string known,
        string region,
        bool isRefused
    )
    {
        var (answer, next) = RegionRules.Decide(
            Claimed,
            First with
            {
                Id = Guid.NewGuid(),
            },
            [new(known, "host:1", 1, region)]
        );

        Assert.Equal(
            (isRefused ? VerdictKind.Refused : VerdictKind.Done, null, null),
            (answer.Verdict.Kind, answer.Founding, next)
        );
    }

    [Fact]
    public void A_further_region_founds_no_other()
    {
        var (answer, next) = RegionRules.Decide(Eu with { Region = "ap" }, First, []);

        Assert.Equal((VerdictKind.Wait, null, null), (answer.Verdict.Kind, answer.Founding, next));
    }

    [Theory]
    [InlineData("eu", "us", null, null, null)]
    [InlineData("eu", "us", "us", NodeState.Active, null)]
    [InlineData("eu", "us", "ap", NodeState.Active, "region ap has a node x")]
    [InlineData("eu", "eu", "ap", null, "region ap has a node x")]
    [InlineData("eu", "us", "ap", NodeState.Removed, null)]
    [InlineData("eu", null, null, null, "this cluster has regions")]
    [InlineData("eu", "u s", null, null, "the name of the node's region is invalid")]
    [InlineData("local", null, null, null, null)]
    [InlineData(null, "us", null, null, null)]
    public void A_newcomer_names_its_region_and_a_name_that_no_other_region_has(
        string? group,
        string? named,
        string? knownIn,
        NodeState? state,
        string? reason
    )
    {
        var objection = RegionRules.FindObjection(
            Eu with
            {
                Region = group,
            },
            new Sender("x", Guid.NewGuid(), "x:1", named),
            knownIn is null ? null : new("x", "x:1", 1, knownIn),
            state
        );

        Assert.Equal(reason, objection?.Reason[..(reason?.Length ?? 1)]);
    }
}
