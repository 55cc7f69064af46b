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
    [InlineData(nameof(MergingFaults.ServeAfterSeal), 1, "as absent")]
    [InlineData(nameof(MergingFaults.SealWithTombstones), 59, "as absent")]
    [InlineData(nameof(MergingFaults.GrowWhileSplitting), 33, UnnoticedSplit)]
    [InlineData(nameof(MergingFaults.SplitOutdated), 11, UnnoticedSplit)]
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

    [Fact]
    public void Every_error_has_a_seed()
    {
        var named = typeof(MergeTests)
            .GetMethod(nameof(An_error_is_noticed))!
            .GetCustomAttributes(typeof(InlineDataAttribute), inherit: false)
            .Select(data => (string)((InlineDataAttribute)data).Data[0]!);
        Assert.Equal(DeliberateErrors.NamesIn(typeof(MergingFaults)).Except(NotHere).Order(), named.Order());
    }
}
