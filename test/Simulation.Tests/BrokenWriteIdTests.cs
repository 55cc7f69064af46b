using GrainDb.Engine.State;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// The same as <see cref="BrokenVariantTests"/> for the errors of writes that are repeated by their id.
/// </summary>
public sealed class BrokenWriteIdTests
{
    private const int MaxSeeds = 1000;

    [Theory]
    [InlineData(nameof(WriteIdFaults.RepeatBlindly))]
    [InlineData(nameof(WriteIdFaults.LateFirstAttempt))]
    [InlineData(nameof(WriteIdFaults.UnloggedRefusal))]
    [InlineData(nameof(WriteIdFaults.CheckpointWithoutIds))]
    [InlineData(nameof(WriteIdFaults.TrustRefusal))]
    public void An_error_is_noticed(string error)
    {
        using var made = DeliberateErrors.Make(typeof(WriteIdFaults), error);
        var summary = Seeds.Run(
            1,
            MaxSeeds,
            new RunOptions { Transactions = false, Script = Script.None },
            keepsGoing: false,
            _ => { }
        );
        Assert.True(summary.Failed.Count > 0, $"{summary.Runs} seeds, and nobody noticed {error}");
        TestContext.Current.SendDiagnosticMessage($"{error}: noticed after {summary.Runs} seeds");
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
