using GrainDb.Engine.Participants;
using GrainDb.Engine.Transactions;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Steps;

namespace GrainDb.Simulation.Tests;

/// <summary>Steps that a service commits itself, and proof that each property notices its error.</summary>
public sealed class StepTests
{
    [Fact, OnlyInCi]
    public void No_seed_breaks_a_promise() =>
        Assert.Empty(
            Enumerable
                .Range(Effort.FirstSeed, Effort.Of(3, 100))
                .AsParallel()
                .Select(seed => StepRun.One(seed, Trace.None) is { } broken ? $"seed {seed} {broken}" : null)
                .OfType<string>()
                .ToList()
        );

    [LongTheory]
    [InlineData(nameof(ParticipantFaults.BegunIsUndone), 9, "outlives its undo")]
    [InlineData(nameof(ParticipantFaults.RejectionIsSuccess), 10, "is completed without an effect")]
    [InlineData(nameof(ParticipantFaults.TrustResponse), 1, "is completed without an effect")]
    [InlineData(nameof(ParticipantFaults.CommitDecidedStep), 9, "takes effect twice")]
    [InlineData(nameof(ParticipantFaults.RunUnscheduled), 2, "takes effect twice")]
    [InlineData(nameof(CoordinatorFaults.UncheckedStepRecords), 1, "outlives its undo")]
    public void An_error_breaks_its_property(string error, int seed, string property)
    {
        var list = DeliberateErrors.NamesIn(typeof(ParticipantFaults)).Contains(error, StringComparer.Ordinal)
            ? typeof(ParticipantFaults)
            : typeof(CoordinatorFaults);
        using var made = DeliberateErrors.Make(list, error);
        SeedSearch.Notices(
            error,
            seed,
            each => StepRun.One(each, Trace.None)?.Contains(property, StringComparison.Ordinal) == true,
            maxSeeds: 50
        );
    }
}
