using CsCheck;
using GrainDb.Engine.State;
using GrainDb.Simulation;

namespace GrainDb.Engine.Tests.Transactions;

public sealed class ParticipantModelTests
{
    [Fact]
    public void Every_read_finds_what_the_commits_at_or_below_it_say_and_no_commit_overlooks_another() =>
        Gen.Select(Gen.Int, Gen.Int[10, 200])
            .Sample(
                (seed, steps) =>
                {
                    var model = new ParticipantModel(seed);
                    model.Run(steps);
                    Assert.Null(model.Check());
                },
                iter: Effort.Of(80, 400)
            );

    [Fact]
    public void The_model_finds_out_a_lot()
    {
        var model = new ParticipantModel(seed: 1);
        model.Run(steps: 1000);

        Assert.Null(model.Check());
        Assert.True(model.Figures is { Commits: > 60, Reads: > 300 }, $"only {model.Figures}");
    }

    [Theory]
    [InlineData(nameof(TransactionFaults.ReadPastIntent))]
    [InlineData(nameof(TransactionFaults.NoWatermark))]
    [InlineData(nameof(TransactionFaults.BelowReadTimestamp))]
    [InlineData(nameof(TransactionFaults.NoRaise))]
    [InlineData(nameof(TransactionFaults.LatePrepare))]
    [InlineData(nameof(TransactionFaults.SkipUncertainty))]
    [InlineData(nameof(TransactionFaults.ForgetIntentInClosed))]
    [InlineData(nameof(TransactionFaults.AnchorBelowPrepares))]
    public void A_deliberate_error_is_noticed(string error)
    {
        using var made = DeliberateErrors.Make(typeof(TransactionFaults), error);
        Assert.Contains(Enumerable.Range(1, 50), seed =>
        {
            var model = new ParticipantModel(seed);
            model.Run(steps: 200);
            return model.Check() is not null;
        });
    }
}
