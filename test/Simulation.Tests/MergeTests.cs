using GrainDb.Engine.State;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Merges;

namespace GrainDb.Simulation.Tests;

/// <summary>A sliding window whose empty ranges go, and proof that the checks notice an error of a merge.</summary>
public sealed class MergeTests
{
    private const string UnnoticedSplit = "has the generation of a split that it lacks";

    private static readonly int Some = Effort.Of(2, 60);

    /// <summary>
    /// Noticed by SealingTests and TakenKeysTests in Engine.Tests. Each needs a request in the moment of a seal, or one
    /// that is older than the retention.
    /// </summary>
    private static readonly string[] NotHere =
    [
        nameof(MergingFaults.SealWithProposal),
        nameof(MergingFaults.SealPrepared),
        nameof(MergingFaults.SealUnsettled),
        nameof(MergingFaults.SealWithResults),
        nameof(MergingFaults.FollowAfterSeal),
        nameof(MergingFaults.ForgetThreshold),
        nameof(MergingFaults.GrowBelowSeal),
        nameof(MergingFaults.AdmitOldTransactions),
        nameof(MergingFaults.AdmitOldWrites),
    ];

    public static TheoryData<MergeScenario> Scenarios => new(Enum.GetValues<MergeScenario>());

    [Fact]
    public void No_seed_breaks_a_promise()
    {
        var results = Enumerable
            .Range(Effort.FirstSeed, Some)
            .AsParallel()
            .Select(seed => (Seed: seed, Run: WindowRun.One(seed, Trace.None)))
            .ToList();

        Assert.Empty(
            results
                .Where(each => each.Run.Violation is not null)
                .Select(each => $"seed {each.Seed}: {each.Run.Violation}")
        );
        Progress.Exceeds(Some, results.Sum(each => each.Run.Seals), "sealed ranges");
    }

    [LongTheory]
    [InlineData(nameof(MergingFaults.ServeAfterSeal), 18, "as absent")]
    [InlineData(nameof(MergingFaults.SealWithTombstones), 67, "as absent")]
    [InlineData(nameof(MergingFaults.GrowWhileSplitting), 11, UnnoticedSplit)]
    [InlineData(nameof(MergingFaults.SplitOutdated), 5, UnnoticedSplit)]
    public void An_error_is_noticed(string error, int seed, string property)
    {
        using var made = DeliberateErrors.Make(typeof(MergingFaults), error);

        SeedSearch.Notices(
            error,
            seed,
            each => WindowRun.One(each, Trace.None).Violation?.Contains(property, StringComparison.Ordinal) == true,
            maxSeeds: 200
        );
    }

    [Theory, OnlyInCi]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_keeps_its_promises_on_one_node_and_on_three(MergeScenario scenario) =>
        Assert.All([1, 2], seed => Assert.Null(MergeScenarios.One(scenario, seed, Trace.None)));

    /// <summary>In this seed a node must campaign while it still lists the leader that a split has ended.</summary>
    [Fact, OnlyInCi]
    public void A_range_gets_a_leader_right_after_its_split() =>
        Assert.Null(MergeScenarios.One(MergeScenario.KeptSplits, 15149440, Trace.None));

    [Theory, OnlyInCi]
    [InlineData(nameof(MergingFaults.KeepReserve), MergeScenario.DeleteOnFullDisks, "a shorter retention")]
    [InlineData(nameof(MergingFaults.IgnoreFullCatalog), MergeScenario.SplitBesideFullCatalog, "a range is split")]
    [InlineData(nameof(MergingFaults.IgnoreFullCatalog), MergeScenario.EmptyBesideFullCatalog, "ends the reads")]
    [InlineData(nameof(MergingFaults.TrustNextRange), MergeScenario.BrokenNextRange, "merged into a broken one")]
    [InlineData(nameof(MergingFaults.LeaveSplitKeys), MergeScenario.KeptSplits, "the bounds are bcd,")]
    public void A_scenario_notices_its_error(string error, MergeScenario scenario, string property)
    {
        using var made = DeliberateErrors.Make(typeof(MergingFaults), error);

        Assert.Contains(property, MergeScenarios.One(scenario, seed: 2, Trace.None), StringComparison.Ordinal);
    }

    [Fact]
    public void Every_error_has_a_seed()
    {
        var named = ((string[])[nameof(An_error_is_noticed), nameof(A_scenario_notices_its_error)])
            .SelectMany(test => typeof(MergeTests).GetMethod(test)!.GetCustomAttributes(inherit: false))
            .OfType<InlineDataAttribute>()
            .Select(data => (string)data.Data[0]!)
            .Distinct();
        Assert.Equal(DeliberateErrors.NamesIn(typeof(MergingFaults)).Except(NotHere).Order(), named.Order());
    }
}
