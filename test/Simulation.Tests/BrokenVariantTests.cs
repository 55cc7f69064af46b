using GrainDb.Engine.Replication;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// The checkers are checked: every deliberate error of the machines breaks a promise that they notice.
/// </summary>
public sealed class BrokenVariantTests
{
    [LongTheory]
    [InlineData(nameof(ReplicationFaults.NoRecheck), nameof(Scenario.OldVoters), 1)]
    [InlineData(nameof(ReplicationFaults.SingleMajority), nameof(Scenario.HalfChange), 1)]
    [InlineData(nameof(ReplicationFaults.OldEpochCommit), nameof(Scenario.FigureEight), 3)]
    [InlineData(nameof(ReplicationFaults.NoRestartWait), nameof(Scenario.StaleLease), 2)]
    [InlineData(nameof(ReplicationFaults.AnyRelease), nameof(Scenario.LateRelease), 7)]
    [InlineData(nameof(ReplicationFaults.NoSelfPromise), nameof(Scenario.None), 62)]
    [InlineData(nameof(ReplicationFaults.TruncateAlways), nameof(Scenario.None), 1)]
    [InlineData(nameof(ReplicationFaults.AckLastLsn), nameof(Scenario.LooseEnd), 1)]
    [InlineData(nameof(ReplicationFaults.CommitUnverified), nameof(Scenario.None), 91)]
    [InlineData(nameof(ReplicationFaults.AckBeforeSync), nameof(Scenario.None), 2)]
    [InlineData(nameof(ReplicationFaults.MajorityOffByOne), nameof(Scenario.None), 1)]
    [InlineData(nameof(ReplicationFaults.SkipEpochCheck), nameof(Scenario.FigureEight), 2)]
    [InlineData(nameof(ReplicationFaults.ForgetLease), nameof(Scenario.StaleLease), 4)]
    [InlineData(nameof(ReplicationFaults.RecoveringVotes), nameof(Scenario.LostData), 2)]
    [InlineData(nameof(ReplicationFaults.ReadWithoutLease), nameof(Scenario.StaleLease), 4)]
    [InlineData(nameof(ReplicationFaults.TrustFrozenLease), nameof(Scenario.FrozenMachine), 5)]
    [InlineData(nameof(ReplicationFaults.CloseTooEarly), nameof(Scenario.LooseEnd), 1)]
    [InlineData(nameof(ReplicationFaults.UnfencedFetch), nameof(Scenario.SourceMovesOn), 1)]
    [InlineData(nameof(ReplicationFaults.NoLowWater), nameof(Scenario.Transfers), 1)]
    [InlineData(nameof(ReplicationFaults.ReaderCounts), nameof(Scenario.None), 5)]
    [InlineData(nameof(ReplicationFaults.HalfStaleness), nameof(Scenario.None), 1)]
    [InlineData(nameof(ReplicationFaults.BreakOffTransfers), nameof(Scenario.LongCatchUp), 1)]
    public void An_error_is_noticed(string error, string scenario, int seed)
    {
        using var made = DeliberateErrors.Make(typeof(ReplicationFaults), error);
        var needsRegions = error is nameof(ReplicationFaults.ReaderCounts) or nameof(ReplicationFaults.HalfStaleness);
        var options = new RunOptions
        {
            Transactions = false,
            Scenario = Enum.Parse<Scenario>(scenario),
            Regions = needsRegions,
        };
        SeedSearch.Notices(error, seed, options);
    }

    [Fact]
    public void Every_error_has_a_scenario()
    {
        var named = typeof(BrokenVariantTests)
            .GetMethod(nameof(An_error_is_noticed))!
            .GetCustomAttributes(typeof(InlineDataAttribute), inherit: false)
            .Select(data => (string)((InlineDataAttribute)data).Data[0]!)
            .Append(nameof(ReplicationFaults.TrustOldAnswers)); // needs the jobs, so ControlTests has it
        Assert.Equal(DeliberateErrors.NamesIn(typeof(ReplicationFaults)).Order(), named.Order());
    }
}
