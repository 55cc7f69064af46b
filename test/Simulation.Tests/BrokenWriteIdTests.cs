using GrainDb.Engine.State;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// The same as <see cref="BrokenVariantTests"/> for the errors of writes that are repeated by their id.
/// </summary>
public sealed class BrokenWriteIdTests
{
    [LongTheory]
    [InlineData(nameof(WriteIdFaults.RepeatBlindly), 1)]
    [InlineData(nameof(WriteIdFaults.LateFirstAttempt), 1)]
    [InlineData(nameof(WriteIdFaults.UnloggedRefusal), 101)]
    [InlineData(nameof(WriteIdFaults.CheckpointWithoutIds), 87)]
    [InlineData(nameof(WriteIdFaults.TrustRefusal), 5)]
    public void An_error_is_noticed(string error, int seed)
    {
        using var made = DeliberateErrors.Make(typeof(WriteIdFaults), error);
        SeedSearch.Notices(error, seed, new RunOptions { Transactions = false, Scenario = Scenario.None });
    }

    [Fact]
    public void Every_error_is_tried()
    {
        var named = typeof(BrokenWriteIdTests)
            .GetMethod(nameof(An_error_is_noticed))!
            .GetCustomAttributes(typeof(InlineDataAttribute), inherit: false)
            .Select(data => (string)((InlineDataAttribute)data).Data[0]!);
        Assert.Equal(DeliberateErrors.NamesIn(typeof(WriteIdFaults)).Order(), named.Order());
    }
}
