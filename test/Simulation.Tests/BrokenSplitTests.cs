using GrainDb.Engine.State;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Tests;

/// <summary>The same as <see cref="BrokenVariantTests"/> for the errors that only splits of ranges show.</summary>
public sealed class BrokenSplitTests
{
    /// <summary>
    /// Noticed by Engine.Tests. A leader raises the threshold of the garbage only a minute after it began, and no new
    /// range here waits that long for its first leader. Hardly one seed in 500 has a node that misses a whole split.
    /// </summary>
    private static readonly string[] NotHere =
    [
        nameof(SplittingFaults.CollectMeanwhile),
        nameof(SplittingFaults.DivideAnySplit),
    ];

    [LongTheory]
    [InlineData(nameof(SplittingFaults.UnfilledVotes), false, nameof(Scenario.None), 2)]
    [InlineData(nameof(SplittingFaults.AnswerAfterSplit), false, nameof(Scenario.None), 5)]
    [InlineData(nameof(SplittingFaults.ServeOldDescriptor), false, nameof(Scenario.None), 18)]
    [InlineData(nameof(SplittingFaults.EarlyCheckpoint), false, nameof(Scenario.None), 16)]
    [InlineData(nameof(SplittingFaults.ChangeVotersMeanwhile), false, nameof(Scenario.ManySplits), 3)]
    [InlineData(nameof(SplittingFaults.ForgetWriteIds), false, nameof(Scenario.None), 59)]
    [InlineData(nameof(SplittingFaults.SplitPrepared), true, nameof(Scenario.ManySplits), 2)]
    [InlineData(nameof(SplittingFaults.ForgetResults), true, nameof(Scenario.None), 127)]
    [InlineData(nameof(SplittingFaults.ForgetDecisions), true, nameof(Scenario.GivenUp), 1)]
    public void An_error_is_noticed(string error, bool transactions, string scenario, int seed)
    {
        using var made = DeliberateErrors.Make(typeof(SplittingFaults), error);
        SeedSearch.Notices(
            error,
            seed,
            new RunOptions
            {
                Transactions = transactions,
                Splits = true,
                Scenario = Enum.Parse<Scenario>(scenario),
            }
        );
    }

    [Fact]
    public void Every_error_has_a_scenario()
    {
        var named = typeof(BrokenSplitTests)
            .GetMethod(nameof(An_error_is_noticed))!
            .GetCustomAttributes(typeof(InlineDataAttribute), inherit: false)
            .Select(data => (string)((InlineDataAttribute)data).Data[0]!);
        Assert.Equal(DeliberateErrors.NamesIn(typeof(SplittingFaults)).Except(NotHere).Order(), named.Order());
    }
}
