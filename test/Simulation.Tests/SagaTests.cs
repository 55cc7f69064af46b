using GrainDb.Engine.Sagas;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Sagas;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// Sagas whose activations crash between any two steps of their drivers, and live beside each other, over logs and
/// services that fail, answer late or never, at jumping clocks; and the proof that the checks notice an error.
/// </summary>
public sealed class SagaTests
{
    private static readonly int Some = Effort.Of(300, 3_000);
    private const int MaxSeeds = 5_000;

    [Fact]
    public void No_seed_breaks_a_promise()
    {
        var results = Run(Some);
        var violations = results
            .SelectMany(result => result.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
            .ToList();
        Assert.True(violations.Count == 0, $"{violations.Count}: " + string.Join('\n', violations.Take(5)));
        Progress.Exceeds(Some / 5, results.Count(result => result.End == SagaStatus.Completed), "sagas completed");
        Progress.Exceeds(Some / 7, results.Count(result => result.End == SagaStatus.Compensated), "sagas compensated");
        Progress.Exceeds(Some, results.Sum(result => result.Crashes), "crashes");
        Progress.Exceeds(Some / 8, results.Sum(result => result.Undos), "steps undone");
        Progress.Exceeds(Some, results.Sum(result => result.Interventions), "interventions");
        Progress.Exceeds(Some / 2, results.Sum(result => result.Waits), "calls that waited for their turns");
        Progress.Exceeds(Some / 10, results.Sum(result => result.Moves), "moves to a later version");
    }

    [Theory]
    [InlineData(nameof(SagaFaults.CallBeforeDurable), 1)]
    [InlineData(nameof(SagaFaults.SkipUndoOfUnknown), 5)]
    [InlineData(nameof(SagaFaults.GuessAppended), 7)]
    [InlineData(nameof(SagaFaults.ForgetSent), 18)]
    [InlineData(nameof(SagaFaults.NewKeyPerAttempt), 2)]
    [InlineData(nameof(SagaFaults.AppendAnyway), 3)]
    [InlineData(nameof(SagaFaults.SettleNothing), 144)]
    [InlineData(nameof(SagaFaults.TimerFromStart), 13)]
    [InlineData(nameof(SagaFaults.MoveAnyway), 8)]
    [InlineData(nameof(SagaFaults.ForgetSkipped), 431)]
    [InlineData(nameof(SagaFaults.CallOutOfTurn), 5)]
    [InlineData(nameof(SagaFaults.KeepUnusedPermit), 2)]
    public void An_error_is_noticed(string error, int seed)
    {
        using var made = DeliberateErrors.Make(typeof(SagaFaults), error);
        SeedSearch.Notices(error, seed, each => SagaRun.One(each, Trace.None).Violations.Count > 0, MaxSeeds);
    }

    [Fact]
    public void Promises_hold_if_transactions_append_beside_the_activations()
    {
        var results = Run(Some, usesTransactions: true);

        Assert.Empty(results.SelectMany(result => result.Violations.Select(broken => $"{result.Seed}: {broken}")));
        Progress.Exceeds(Some / 2, results.Sum(result => result.Commits), "commits");
    }

    [Theory]
    [InlineData(nameof(SagaFaults.CommitHidesFailover), 26)]
    [InlineData(nameof(SagaFaults.AppendAnyway), 2)]
    public void An_error_is_noticed_beside_transactions(string error, int seed)
    {
        using var made = DeliberateErrors.Make(typeof(SagaFaults), error);
        SeedSearch.Notices(error, seed, Notices, MaxSeeds);

        static bool Notices(int seed) => SagaRun.One(seed, Trace.None, usesTransactions: true).Violations.Count > 0;
    }

    [Fact]
    public void A_seed_says_everything()
    {
        Assert.Equal(TraceOf(3), TraceOf(3));
        Assert.NotEqual(TraceOf(3), TraceOf(4));
    }

    private static List<SagaRunResult> Run(int many, bool usesTransactions = false) =>
        [
            .. Enumerable
                .Range(Effort.FirstSeed, many)
                .AsParallel()
                .Select(seed => SagaRun.One(seed, Trace.None, usesTransactions))
                .OrderBy(result => result.Seed),
        ];

    private static string TraceOf(int seed)
    {
        using var lines = new StringWriter();
        SagaRun.One(seed, new Trace(lines));
        return lines.ToString();
    }
}
