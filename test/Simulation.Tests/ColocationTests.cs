using GrainDb.Engine.Control;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

/// <summary>Where the leaders of ranges that commit together go, and proof that each rule is needed.</summary>
public sealed class ColocationTests
{
    public static MatrixTheoryData<string, int> Scenarios =>
        new(
            [
                "Gather",
                "SurviveFaults",
                "PartWhenQuiet",
                "StayWithoutRoom",
                "PartWhenOverloaded",
                "ChangePairs",
                "StayHashed",
                "StayAtHome",
            ],
            [3, 9]
        );

    [Theory, OnlyInCi]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_keeps_its_promises(string scenario, int nodes) =>
        Assert.All(Enumerable.Range(Effort.FirstSeed, Effort.Of(1, 3)), seed =>
        {
            if (ColocationRun.One(seed, nodes, scenario, Trace.None) is { } broken)
                Assert.Fail(broken);
        });

    [Theory, OnlyInCi]
    [InlineData(nameof(ControlFaults.ColocateAtOnce), "ChangePairs", "last for three seconds")]
    [InlineData(nameof(ControlFaults.MoveYoungGroups), "ChangePairs", "moves twice")]
    [InlineData(nameof(ControlFaults.ColocateWithoutRoom), "StayWithoutRoom", "has no room")]
    [InlineData(nameof(ControlFaults.RegroupAtOnce), "PartWhenOverloaded", "pause")]
    public void An_error_breaks_its_property(string error, string scenario, string property)
    {
        using var made = DeliberateErrors.Make(typeof(ControlFaults), error);
        SeedSearch.Notices(
            error,
            1,
            seed =>
                ColocationRun.One(seed, nodes: 3, scenario, Trace.None)?.Contains(property, StringComparison.Ordinal)
                == true,
            maxSeeds: 6
        );
    }
}
