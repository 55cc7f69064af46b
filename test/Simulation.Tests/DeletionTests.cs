using GrainDb.Engine.Ranges;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Queries;

namespace GrainDb.Simulation.Tests;

/// <summary>Deletions of intervals beside writers and faults, and proof that the checks notice errors.</summary>
public sealed class DeletionTests
{
    private static readonly int Some = Effort.Of(2, 100);

    [Fact, OnlyInCi]
    public void No_seed_breaks_a_promise()
    {
        var results = Enumerable
            .Range(Effort.FirstSeed, Some)
            .AsParallel()
            .Select(seed => (Seed: seed, Run: Run(seed)))
            .ToList();

        Assert.Empty(
            results
                .Where(each => each.Run.Violation is not null)
                .Select(each => $"seed {each.Seed}: {each.Run.Violation}")
        );
        Progress.Exceeds(Some * 10, results.Sum(each => each.Run.DeletedKeys), "deleted keys");
    }

    [LongTheory]
    [InlineData(nameof(DeletionFaults.CountsWalk), 5, "has counted")]
    [InlineData(nameof(DeletionFaults.EndsWithRange), 1, "has left key")]
    [InlineData(nameof(DeletionFaults.RevivedKeepsStale), 1, "has other entries")]
    [InlineData(nameof(DeletionFaults.SweepsOnePage), 1, "has other entries")]
    [InlineData(nameof(DeletionFaults.PassIsNoChange), 3, "has other entries than the model")]
    public void An_error_is_noticed(string error, int seed, string property)
    {
        using var made = DeliberateErrors.Make(typeof(DeletionFaults), error);

        SeedSearch.Notices(
            error,
            seed,
            each => Run(each).Violation?.Contains(property, StringComparison.Ordinal) == true,
            maxSeeds: 60
        );
    }

    private static QueryRunResult Run(int seed) => QueryRun.One(seed, Trace.None, withDeletions: true);
}
