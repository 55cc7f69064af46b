using GrainDb.Engine.Control;
using GrainDb.Engine.Failover;
using GrainDb.Engine.Routing;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

/// <summary>Leaders and jobs under faults, and proof that each property notices its error.</summary>
public sealed class ControlTests
{
    [Fact]
    public void No_seed_breaks_a_promise() =>
        Assert.Empty(
            Enumerable
                .Range(Effort.FirstSeed, Effort.Of(12, 500))
                .Append(1122) // a node without a replica searches while a leader hears nobody
                .Append(1405) // a move that is given up leaves a replica
                .AsParallel()
                .Select(seed => ControlRun.One(seed, Trace.None) is { } broken ? $"seed {seed} {broken}" : null)
                .OfType<string>()
                .ToList()
        );

    [Theory]
    [InlineData(nameof(ControlFaults.IgnoreDrain), 2, "campaigns while it drains")]
    [InlineData(nameof(ControlFaults.CountSeconds), 9, "a paused node suspects")]
    [InlineData(nameof(ControlFaults.NeverStepDown), 9, "does not serve within")]
    [InlineData(nameof(ControlFaults.DrainWithoutQuorum), 17, "does not serve within")]
    [InlineData(nameof(ControlFaults.OnlyFirstCampaigns), 1, "does not serve within")]
    [InlineData(nameof(ControlFaults.StaleCatalog), 145, "than one handover")]
    [InlineData(nameof(ControlFaults.NoBackoff), 8, "twice in one back-off")]
    [InlineData(nameof(ControlFaults.NoTransferGrace), 2, "against its transferee")]
    [InlineData(nameof(ControlFaults.RefuseAtOnce), 3, "fails without a fault")]
    [InlineData(nameof(ControlFaults.DeleteBeforeCommit), 3, "deletes a voter")]
    [InlineData(nameof(ControlFaults.SplitInMemory), 14, "of healing: a split")]
    [InlineData(nameof(ControlFaults.NoDemandAfterSplit), 3, "of healing: a split")]
    [InlineData(nameof(ControlFaults.UnconditionalCatalog), 3, "is used twice")]
    [InlineData(nameof(ControlFaults.AnySource), 204, "that a remaining voter has")]
    [InlineData(nameof(FailoverFaults.CutAboveIntent), 39, "up to its timestamp")]
    [InlineData(nameof(RoutingFaults.IgnoreFailover), 7, "what it has read of a lost write")]
    [InlineData(nameof(ControlFaults.ReplaceWithoutQuorum), 20, "reading all keys")]
    public void An_error_breaks_its_property(string error, int seed, string property)
    {
        Type[] lists = [typeof(ControlFaults), typeof(FailoverFaults), typeof(RoutingFaults)];
        var list = lists.Single(each => DeliberateErrors.NamesIn(each).Contains(error));
        using var made = DeliberateErrors.Make(list, error);
        SeedSearch.Notices(error, seed, each =>
            ControlRun.One(each, Trace.None)?.Contains(property, StringComparison.Ordinal) == true
        );
    }

    [Fact]
    public void A_seed_says_everything() => Assert.Equal(TraceOf(3), TraceOf(3));

    private static string TraceOf(int seed)
    {
        using var lines = new StringWriter();
        ControlRun.One(seed, new Trace(lines));
        return lines.ToString();
    }
}
