using GrainDb.Engine.State;
using GrainDb.Engine.Transactions;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Tests;

/// <summary>The same as <see cref="BrokenVariantTests"/> for the errors that only transactions show.</summary>
public sealed class BrokenTransactionTests
{
    /// <summary>
    /// Noticed by Engine.Tests. Two who wait for each other do so for three seconds, then both give up: nothing is
    /// wrong with what they did. Nobody here is late by more than the time for which the abort at the anchor is
    /// remembered, so the deadline is never what stops him. Read-only transactions of the simulator do not ask the
    /// other nodes for their clocks. A request of recovery is too rarely later than a forgotten commit. The others
    /// have scripts in BusyKeyTests, QueueingTests and PackedWritesTests, mixes in ClaimTests, or seeds in StepTests.
    /// </summary>
    private static readonly string[] NotHere =
    [
        nameof(TransactionFaults.AnchorWaits),
        nameof(TransactionFaults.NoDeadline),
        nameof(CoordinatorFaults.TrustOwnClock),
        nameof(TransactionFaults.TrustLateAbort),
        nameof(TransactionFaults.FreeAfterFullDisk),
        nameof(CoordinatorFaults.StampOnlyAtAnchor),
        nameof(TransactionFaults.NeverLapse),
        nameof(TransactionFaults.EqualTurns),
        nameof(TransactionFaults.OldestFirst),
        nameof(CoordinatorFaults.OneQueue),
        nameof(TransactionFaults.ReadBelowEarlierIntent),
        nameof(TransactionFaults.ReadPastPrepare),
        nameof(TransactionFaults.PackedPastIntent),
        nameof(CoordinatorFaults.UncheckedStepRecords),
    ];

    [LongTheory]
    [InlineData(nameof(TransactionFaults.ReadPastIntent), nameof(Scenario.None), 7)]
    [InlineData(nameof(TransactionFaults.NoWatermark), nameof(Scenario.ClocksApart), 3)]
    [InlineData(nameof(TransactionFaults.BelowReadTimestamp), nameof(Scenario.ClocksApart), 2)]
    [InlineData(nameof(TransactionFaults.NoRaise), nameof(Scenario.ClocksApart), 3)]
    [InlineData(nameof(TransactionFaults.LatePrepare), nameof(Scenario.LateDecision), 8)]
    [InlineData(nameof(TransactionFaults.SkipUncertainty), nameof(Scenario.ClocksApart), 3)]
    [InlineData(nameof(TransactionFaults.ForgetIntentInClosed), nameof(Scenario.LateDecision), 2)]
    [InlineData(nameof(TransactionFaults.FeedPastIntent), nameof(Scenario.None), 8)]
    [InlineData(nameof(CoordinatorFaults.ResolveBeforeDecision), nameof(Scenario.None), 1)]
    [InlineData(nameof(TransactionFaults.ForgetDecision), nameof(Scenario.LateDecision), 8)]
    [InlineData(nameof(TransactionFaults.AnchorBelowPrepares), nameof(Scenario.ClocksApart), 1)]
    [InlineData(nameof(CoordinatorFaults.SettleEarly), nameof(Scenario.None), 21)]
    [InlineData(nameof(CoordinatorFaults.AckBeforeDecision), nameof(Scenario.None), 1)]
    [InlineData(nameof(CoordinatorFaults.SkipRefresh), nameof(Scenario.None), 48)]
    [InlineData(nameof(CoordinatorFaults.ForgetPrepareTimestamps), nameof(Scenario.ClocksApart), 1)]
    [InlineData(nameof(CoordinatorFaults.RecoverWithoutAnchor), nameof(Scenario.LateDecision), 1)]
    [InlineData(nameof(CoordinatorFaults.NoReadValidation), nameof(Scenario.ClocksApart), 12)]
    [InlineData(nameof(CoordinatorFaults.SnapshotByDefault), nameof(Scenario.ClocksApart), 7)]
    [InlineData(nameof(CoordinatorFaults.EvaluateWithoutLock), nameof(Scenario.ClocksApart), 41)]
    [InlineData(nameof(CoordinatorFaults.AssumePrepared), nameof(Scenario.None), 4)]
    [InlineData(nameof(TransactionFaults.HistoryPastIntent), nameof(Scenario.None), 1)]
    [InlineData(nameof(TransactionFaults.DieForDecided), nameof(Scenario.ClocksApart), 14)]
    [InlineData(nameof(TransactionFaults.FreeWithoutOverlay), nameof(Scenario.ClocksApart), 2)]
    [InlineData(nameof(TransactionFaults.PackedWithoutOverlay), nameof(Scenario.ClocksApart), 12)]
    [InlineData(nameof(CoordinatorFaults.BeginByFrozenClock), nameof(Scenario.FrozenMachine), 1)]
    [InlineData(nameof(TransactionFaults.IgnoreUnchangedSince), nameof(Scenario.ClocksApart), 1)]
    [InlineData(nameof(CoordinatorFaults.TrustClaim), nameof(Scenario.ClocksApart), 1)]
    [InlineData(nameof(CoordinatorFaults.CommitAfterRefusal), nameof(Scenario.ClocksApart), 5)]
    [InlineData(nameof(CoordinatorFaults.RefuseRepeatedWrites), nameof(Scenario.ClocksApart), 1)]
    public void An_error_is_noticed(string error, string scenario, int seed)
    {
        using var made = DeliberateErrors.Make(
            DeliberateErrors.NamesIn(typeof(TransactionFaults)).Contains(error)
                ? typeof(TransactionFaults)
                : typeof(CoordinatorFaults),
            error
        );
        var options = new RunOptions
        {
            Transactions = true,
            Scenario = Enum.Parse<Scenario>(scenario),
            Histories = error == nameof(TransactionFaults.HistoryPastIntent),
        };
        SeedSearch.Notices(error, seed, options);
    }

    [Fact]
    public void Every_error_has_a_scenario()
    {
        var named = typeof(BrokenTransactionTests)
            .GetMethod(nameof(An_error_is_noticed))!
            .GetCustomAttributes(typeof(InlineDataAttribute), inherit: false)
            .Select(data => (string)((InlineDataAttribute)data).Data[0]!);
        var all = DeliberateErrors
            .NamesIn(typeof(TransactionFaults))
            .Concat(DeliberateErrors.NamesIn(typeof(CoordinatorFaults)));
        Assert.Equal(all.Except(NotHere).Order(), named.Order());
    }
}
