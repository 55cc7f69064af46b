using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Routing;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

/// <summary>Leaders and jobs under faults, and proof that each property notices its error.</summary>
public sealed class ControlTests
{
    [Fact]
    public void The_first_seed_keeps_all_promises() => Assert.Null(ControlRun.One(1, Trace.None));

    [Fact, OnlyInCi]
    public void No_seed_breaks_a_promise() =>
        Assert.Empty(
            Enumerable
                .Range(Effort.FirstSeed, Effort.Of(8, 200))
                .AsParallel()
                .Select(seed => ControlRun.One(seed, Trace.None) is { } broken ? $"seed {seed} {broken}" : null)
                .OfType<string>()
                .ToList()
        );

    [Theory, OnlyInCi]
    [InlineData(27, "Drain")]
    [InlineData(28, "CancelDrain")]
    [InlineData(31, "FailOver")]
    public void An_operation_ends_and_loses_no_write_although_nodes_crash(int seed, string scenario)
    {
        Assert.True(ControlRun.IsOfOperator(seed));
        Assert.Null(ControlRun.One(seed, Trace.None, scenario));
    }

    [LongTheory]
    [InlineData(nameof(ControlFaults.IgnoreDrain), 25, "campaigns while it drains")]
    [InlineData(nameof(ControlFaults.CountSeconds), 73, "a paused node suspects")]
    [InlineData(nameof(ControlFaults.NeverStepDown), 2, "does not serve within")]
    [InlineData(nameof(ControlFaults.DrainWithoutQuorum), 2, "does not serve within")]
    [InlineData(nameof(ControlFaults.OnlyFirstCampaigns), 1, "does not serve within")]
    [InlineData(nameof(ControlFaults.StaleCatalog), 9, "than one handover", "Reorder")]
    [InlineData(nameof(ControlFaults.NoBackoff), 25, "twice in one back-off")]
    [InlineData(nameof(ControlFaults.NoTransferGrace), 129, "against its transferee")]
    [InlineData(nameof(ControlFaults.RefuseAtOnce), 3, "fails without a fault")]
    [InlineData(nameof(ControlFaults.DeleteBeforeCommit), 3, "deletes a voter")]
    [InlineData(nameof(ControlFaults.SplitInMemory), 78, "of healing: a split", "Split")]
    [InlineData(nameof(ControlFaults.NoDemandAfterSplit), 14, "of healing: a split")]
    [InlineData(nameof(ControlFaults.UnconditionalCatalog), 5, "is used twice")]
    [InlineData(nameof(ControlFaults.AnySource), 12, "that a remaining voter has", "Recover")]
    [InlineData(nameof(FailoverFaults.CutAboveIntent), 7, "up to its timestamp")]
    [InlineData(nameof(RoutingFaults.IgnoreFailover), 7, "what it has read of a lost write")]
    [InlineData(nameof(ControlFaults.ReplaceWithoutQuorum), 4, "reading all keys", "MislayReplicas")]
    [InlineData(nameof(ReplicationFaults.TrustOldAnswers), 12, "deletes a voter", "MislayReplicas")]
    [InlineData(nameof(ControlFaults.AwaitSilentNodes), 1, "the catalog does not serve", "StartInCut")]
    public void An_error_breaks_its_property(string error, int seed, string property, string? scenario = null)
    {
        Type[] lists =
        [
            typeof(ControlFaults),
            typeof(FailoverFaults),
            typeof(RoutingFaults),
            typeof(ReplicationFaults),
        ];
        var list = lists.Single(each => DeliberateErrors.NamesIn(each).Contains(error));
        using var made = DeliberateErrors.Make(list, error);
        SeedSearch.Notices(
            error,
            seed,
            each => ControlRun.One(each, Trace.None, scenario)?.Contains(property, StringComparison.Ordinal) == true,
            step: ControlRun.Kinds
        );
    }

    [Fact, OnlyInCi]
    public void Reads_go_on_when_all_disks_are_full() =>
        Assert.All(Enumerable.Range(Effort.FirstSeed, Effort.Of(4, 60)), seed =>
            Assert.Null(FullDisksRun.One(seed, Trace.None))
        );

    /// <summary>In these seeds both followers refuse a record that the leader has logged.</summary>
    [Theory, OnlyInCi]
    [InlineData(25)]
    [InlineData(36)]
    public void A_leader_keeps_its_lease_while_full_followers_refuse_its_records(int seed) =>
        Assert.Null(FullDisksRun.One(seed, Trace.None, mustStick: true));

    [Theory, OnlyInCi]
    [InlineData(nameof(ControlFaults.HandOverToFull), 4, "hands over to a full node")]
    [InlineData(nameof(ControlFaults.UnloadWithoutRoom), 4, "reading all keys")]
    public void An_error_on_full_disks_breaks_its_property(string error, int seed, string property)
    {
        using var made = DeliberateErrors.Make(typeof(ControlFaults), error);
        SeedSearch.Notices(
            error,
            seed,
            each => FullDisksRun.One(each, Trace.None)?.Contains(property, StringComparison.Ordinal) == true,
            step: 4
        );
    }

    [LongFact]
    public void A_seed_says_everything() => Assert.Equal(TraceOf(3), TraceOf(3));

    private static string TraceOf(int seed)
    {
        using var lines = new StringWriter();
        ControlRun.One(seed, new Trace(lines));
        return lines.ToString();
    }
}
