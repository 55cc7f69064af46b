using GrainDb.Engine.State;
using GrainDb.Engine.Transactions;
using GrainDb.Simulation.Claims;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

/// <summary>Unequal callers on busy keys, and proof that the checks notice an unfair queue.</summary>
public sealed class ClaimTests
{
    /// <summary>So many seeds in a row have each mix once in a calm run, and once in a rough one.</summary>
    private static readonly int Kinds = 2 * CallerMix.All.Length;

    [Fact, OnlyInCi]
    public void No_kind_of_caller_is_much_worse_off_with_claims_and_no_commit_is_lost() =>
        Assert.Empty(
            Enumerable
                .Range(Effort.FirstSeed, Effort.Of(1, 8) * Kinds)
                .AsParallel()
                .Select(seed => ClaimRun.One(seed, Trace.None) is { } violation ? $"seed {seed}: {violation}" : null)
                .OfType<string>()
        );

    [LongTheory]
    [InlineData(nameof(TransactionFaults.EqualTurns), "slow", "counters keeps less than half")]
    [InlineData(nameof(TransactionFaults.OldestFirst), "named-cancelled", "impatient keeps less than half")]
    [InlineData(nameof(CoordinatorFaults.OneQueue), "two-keyspaces", "both starves")]
    public void An_error_is_noticed(string error, string mix, string property)
    {
        using var made = DeliberateErrors.Make(
            error == nameof(CoordinatorFaults.OneQueue) ? typeof(CoordinatorFaults) : typeof(TransactionFaults),
            error
        );
        SeedSearch.Notices(
            error,
            Enumerable.Range(1, Kinds).Single(seed => ClaimRun.IsCalm(seed) && ClaimRun.MixOf(seed).Name == mix),
            seed => ClaimRun.One(seed, Trace.None)?.Contains(property, StringComparison.Ordinal) == true,
            maxSeeds: 10,
            step: Kinds
        );
    }
}
