using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Eventual;

namespace GrainDb.Simulation.Tests;

/// <summary>Listings and loads of eventual keyspaces under crashes, cuts, lost disks and moves.</summary>
public sealed class ListingTests
{
    [Theory, OnlyInCi]
    [InlineData(ConflictPolicy.Siblings)]
    [InlineData(ConflictPolicy.LastWriterWins)]
    public void A_listing_has_each_key_once_with_what_was_loaded(ConflictPolicy policy)
    {
        var seeds = Effort.Of(2, 40);
        var results = Enumerable
            .Range(Effort.FirstSeed, seeds)
            .Select(seed => EventualRun.One(seed, EventualScenario.None, policy, Trace.None, isTiny: null))
            .ToList();

        Assert.Empty(results.SelectMany(result => result.Violations, (result, each) => $"seed {result.Seed}: {each}"));
        Progress.Exceeds(seeds, results.Sum(result => result.Listings), "listings");
        Progress.Exceeds(4 * seeds, results.Sum(result => result.LoadedRows), "loaded rows");
    }
}
