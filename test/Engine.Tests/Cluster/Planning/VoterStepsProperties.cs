using CsCheck;
using GrainDb.Engine.Topology;

namespace GrainDb.Engine.Tests.Planning;

public sealed class VoterStepsProperties
{
    private const int MostSteps = 20;

    private static readonly Gen<string[]> Nodes = Gen.Int[0, 8]
        .HashSet[1, 5]
        .Select(numbers => numbers.Select(number => $"node{number}").ToArray());

    [Fact]
    public void A_voter_is_replaced_by_one_of_its_region() =>
        Assert.Equal(
            ["eu1", "us1", "ap2"],
            VoterSteps.Next(
                ["eu1", "ap1", "us1"],
                "eu1",
                ["eu1", "us2", "ap2"],
                static _ => true,
                static _ => true,
                static node => node[..2]
            )
        );

    [Fact]
    public void Every_range_arrives_and_its_leader_is_a_voter_through_each_change() =>
        Gen.Select(Nodes, Nodes, Gen.Int[0, 4])
            .Sample(
                (start, target, chosen) =>
                {
                    IReadOnlyList<string> voters = start;
                    var leader = start[chosen % start.Length];
                    for (var step = 0; !voters.ToHashSet().SetEquals(target); step++)
                    {
                        Assert.True(
                            step < MostSteps,
                            $"{string.Join(',', start)} does not become {string.Join(',', target)}"
                        );
                        if (
                            VoterSteps.Next(
                                voters,
                                leader,
                                target,
                                static _ => true,
                                static _ => true,
                                static _ => null
                            ) is
                            { } next
                        )
                        {
                            Assert.Contains(leader, next);
                            Assert.True(
                                next.Except(voters).Count() <= (voters.Count == 1 ? 2 : 1)
                                    && voters.Except(next).Count() <= 1,
                                "more than one voter changes at a time"
                            );
                            voters = next;
                        }
                        else
                        {
                            leader = voters.First(target.Contains); // who comes first in the range's order
                        }
                    }

                    Assert.Null(
                        VoterSteps.Next(voters, voters[0], target, static _ => true, static _ => true, static _ => null)
                    );
                }
            );

    [Fact]
    public void A_leader_that_leaves_waits_for_no_voter_that_is_down() =>
        Assert.Equal(
            ["a", "b", "d"],
            VoterSteps.Next(
                ["a", "b", "c"],
                "a",
                ["b", "d", "e"],
                name => name != "b",
                name => name != "b",
                static _ => null
            )
        );

    [Fact]
    public void A_voter_that_is_down_leaves_first() =>
        Assert.Equal(
            ["a", "b", "d"],
            VoterSteps.Next(
                ["a", "b", "c"],
                "a",
                ["a", "d", "e"],
                name => name != "c",
                name => name != "c",
                static _ => null
            )
        );

    [Fact]
    public void No_change_leaves_a_range_without_a_quorum() =>
        Assert.Null(
            VoterSteps.Next(
                ["a", "b", "c"],
                "a",
                ["a", "b"],
                name => name != "b",
                name => name != "b",
                static _ => null
            )
        );

    [Fact]
    public void With_everything_added_and_nobody_to_lead_it_waits() =>
        Assert.Null(
            VoterSteps.Next(["a", "b"], "a", ["b"], name => name != "b", name => name != "b", static _ => null)
        );
}
