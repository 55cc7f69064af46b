using GrainDb.Engine.Replication;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// The checkers are checked: every deliberate error of the machines breaks a promise that they notice.
/// </summary>
public sealed class BrokenVariantTests
{
    [Theory]
    [InlineData(nameof(ReplicationFaults.NoRecheck), nameof(Script.OldVoters), 1)]
    [InlineData(nameof(ReplicationFaults.SingleMajority), nameof(Script.None), 19)]
    [InlineData(nameof(ReplicationFaults.OldEpochCommit), nameof(Script.FigureEight), 3)]
    [InlineData(nameof(ReplicationFaults.NoRestartWait), nameof(Script.StaleLease), 1)]
    [InlineData(nameof(ReplicationFaults.AnyRelease), nameof(Script.LateRelease), 7)]
    [InlineData(nameof(ReplicationFaults.NoSelfPromise), nameof(Script.None), 135)]
    [InlineData(nameof(ReplicationFaults.TruncateAlways), nameof(Script.None), 24)]
    [InlineData(nameof(ReplicationFaults.AckLastLsn), nameof(Script.LooseEnd), 1)]
    [InlineData(nameof(ReplicationFaults.CommitUnverified), nameof(Script.None), 7)]
    [InlineData(nameof(ReplicationFaults.AckBeforeSync), nameof(Script.None), 2)]
    [InlineData(nameof(ReplicationFaults.MajorityOffByOne), nameof(Script.None), 1)]
    [InlineData(nameof(ReplicationFaults.SkipEpochCheck), nameof(Script.None), 65)]
    [InlineData(nameof(ReplicationFaults.ForgetLease), nameof(Script.StaleLease), 247)]
    [InlineData(nameof(ReplicationFaults.RecoveringVotes), nameof(Script.None), 36)]
    [InlineData(nameof(ReplicationFaults.ReadWithoutLease), nameof(Script.StaleLease), 3)]
    [InlineData(nameof(ReplicationFaults.CloseTooEarly), nameof(Script.None), 1)]
    [InlineData(nameof(ReplicationFaults.UnfencedFetch), nameof(Script.SourceMovesOn), 1)]
    [InlineData(nameof(ReplicationFaults.NoLowWater), nameof(Script.Transfers), 1)]
    [InlineData(nameof(ReplicationFaults.ReaderCounts), nameof(Script.None), 9)]
    [InlineData(nameof(ReplicationFaults.HalfStaleness), nameof(Script.None), 1)]
    [InlineData(nameof(ReplicationFaults.BreakOffTransfers), nameof(Script.LongCatchUp), 1)]
    public void An_error_is_noticed(string error, string script, int seed)
    {
        using var made = DeliberateErrors.Make(typeof(ReplicationFaults), error);
        var needsRegions = error is nameof(ReplicationFaults.ReaderCounts) or nameof(ReplicationFaults.HalfStaleness);
        var options = new RunOptions
        {
            Transactions = false,
            Script = Enum.Parse<Script>(script),
            Regions = needsRegions,
        };
        SeedSearch.Notices(error, seed, options);
    }

    [Fact]
    public void Every_error_has_a_course()
    {
        var named = typeof(BrokenVariantTests)
            .GetMethod(nameof(An_error_is_noticed))!
            .GetCustomAttributes(typeof(InlineDataAttribute), inherit: false)
            .Select(data => (string)((InlineDataAttribute)data).Data[0]!);
        Assert.Equal(DeliberateErrors.NamesIn(typeof(ReplicationFaults)).Order(), named.Order());
    }
}
