using GrainDb.Engine.Transactions;
using GrainDb.Simulation;
using Xunit;

namespace GrainDb.Engine.Tests.Transactions;

public sealed class RandomHistoryTests
{
    /// <summary>Enough to notice each deliberate error.</summary>
    private const int Seeds = 300;

    [Fact]
    public void Whatever_happens_every_promise_is_kept()
    {
        foreach (var seed in Enumerable.Range(Effort.FirstSeed, Effort.Of(60, Seeds)))
        {
            var violations = RandomHistory.Run(seed);
            Assert.True(violations.Count == 0, $"seed {seed}: {string.Join('\n', violations)}");
        }
    }

    [Theory]
    [InlineData(nameof(CoordinatorFaults.ResolveBeforeDecision))]
    [InlineData(nameof(CoordinatorFaults.SettleEarly))]
    [InlineData(nameof(CoordinatorFaults.AckBeforeDecision))]
    [InlineData(nameof(CoordinatorFaults.SkipRefresh))]
    [InlineData(nameof(CoordinatorFaults.ForgetPrepareTimestamps))]
    [InlineData(nameof(CoordinatorFaults.NoReadValidation))]
    [InlineData(nameof(CoordinatorFaults.AssumePrepared))]
    [InlineData(nameof(CoordinatorFaults.TrustOwnClock))]
    public void A_deliberate_error_is_noticed(string error)
    {
        using var made = DeliberateErrors.Make(typeof(CoordinatorFaults), error);
        Assert.Contains(Enumerable.Range(1, Seeds), seed => RandomHistory.Run(seed).Count > 0);
    }
}
