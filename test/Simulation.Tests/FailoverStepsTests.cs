using GrainDb.Engine.Control;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Regions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

/// <summary>A forced failover whose ranges do not fit one write of the catalog.</summary>
public sealed class FailoverStepsTests
{
    private const string Home = "node1";
    private const string Outside = "node4";

    private static readonly FailoverRequest Request = new("eu", "us", Keyspace: null);

    /// <summary>The scenario has transactions between its ranges, and crashes at the writes of the catalog.</summary>
    [Theory, OnlyInCi]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_failover_that_needs_several_writes_cuts_all_ranges_at_its_timestamp(int seed)
    {
        using var cluster = NewCluster(seed);
        cluster.BeginTroubles();

        new FailoverScenario(cluster).Run();

        Assert.Empty(cluster.World.Failures);
        Assert.InRange(cluster.Catalog.Failovers.Count, 2, int.MaxValue);
        Assert.Single(cluster.Catalog.Failovers.DistinctBy(failover => failover.UpTo));
    }

    [Fact]
    public void It_is_refused_while_the_old_home_answers()
    {
        using var cluster = NewCluster(seed: 1);
        Fill(cluster);

        var refusal = TrySwitch(cluster, Preview(cluster));

        Assert.Equal((ErrorCode.InvalidRequest, Outcome.NotApplied), (refusal?.Code, refusal?.Outcome));
        Assert.Contains("several steps", refusal!.Detail, StringComparison.Ordinal);
        Assert.Empty(cluster.Catalog.Failovers);
        Assert.Empty(cluster.World.Failures);
    }

    [Fact]
    public void One_that_stops_half_done_says_so_and_its_repetition_goes_on()
    {
        using var cluster = NewCluster(seed: 1);
        var keys = Fill(cluster);
        cluster.Lose(Home, cluster.Kill);
        cluster.Wait(MemberTable.DeclaredDeadAfter * 3);
        var upTo = Preview(cluster);
        cluster.Network.Drops = message => message.Content is "survey readers" && cluster.Catalog.Failovers is not [];

        var failure = TrySwitch(cluster, upTo);

        Assert.Single(cluster.Catalog.Failovers);
        Assert.Equal(Outcome.Unknown, failure?.Outcome);
        Assert.Contains($"failed over at {upTo}", failure!.Detail, StringComparison.Ordinal);

        cluster.HealNetwork();
        Assert.Null(TrySwitch(cluster, upTo));
        cluster.Wait(TimeSpan.FromSeconds(10));
        Assert.All(keys.Ranges, range => Assert.Null(range.On(Home)));
        Assert.Empty(keys.FindMissing());
        Assert.Empty(cluster.World.Failures);
    }

    [Fact]
    public void A_unique_rule_is_verified_again_without_the_old_home()
    {
        using var cluster = NewCluster(seed: 1);
        var rule = new UniqueRegistration("email", "users/"u8.ToArray(), []) { IsEnforced = true };
        Fill(cluster);
        Verify();
        cluster.Lose(Home, cluster.Kill);
        cluster.Wait(MemberTable.DeclaredDeadAfter * 3);
        Assert.Null(TrySwitch(cluster, Preview(cluster)));
        Assert.False(IsVerified());

        Verify();

        Assert.Empty(cluster.World.Failures);
        Assert.Empty(cluster.Catalog.Lost);
        Assert.True(IsVerified());

        bool IsVerified() => cluster.Catalog.FindActive(ControlKeys.Keyspace)!.Keyspace.UniqueRules![0].IsVerified;

        void Verify() => cluster.Insist("the verification", Outside, async node =>
            {
                var (rules, timeout) = (node.Requests.UniqueRules, TimeSpan.FromSeconds(4));
                var begun = await rules.RegisterAsync(ControlKeys.Keyspace, rule, default, timeout, default);
                await rules.CompleteAsync(ControlKeys.Keyspace, rule.Name, begun.Ticket, default);
            });
    }

    private static SimulatedCluster NewCluster(int seed) =>
        new(
            new World(seed, Trace.None),
            Profile.WithUsualTimes(5) with
            {
                Regions = FailoverScenario.Regions,
                Control = ControlOptions.Default with { ReplacedAtOnce = 1 },
            }
        );

    /// <summary>Two ranges, whose readers have all writes.</summary>
    private static ControlKeys Fill(SimulatedCluster cluster)
    {
        cluster.Create(
            new()
            {
                Name = ControlKeys.Keyspace,
                ReplicationFactor = 1,
                SplitKeys = ["m"u8.ToArray()],
                Regions = new() { Home = "eu", Readers = ["us"] },
            }
        );
        var keys = new ControlKeys(cluster);
        keys.Write(10, through: Home);
        cluster.Wait(TimeSpan.FromSeconds(5));
        return keys;
    }

    private static Timestamp Preview(SimulatedCluster cluster)
    {
        var upTo = Timestamp.Zero;
        cluster.Insist("a preview", async node =>
            upTo = (await node.Node.Repairs.Failover.PreviewAsync(Request, CancellationToken.None)).AcceptLossAfter
        );
        return upTo;
    }

    private static Failure? TrySwitch(SimulatedCluster cluster, Timestamp upTo)
    {
        var (failure, isOver) = (default(Failure), false);
        cluster.Begin(cluster[Outside], async node =>
        {
            try
            {
                await node.Node.Repairs.Failover.SwitchAsync(Request, upTo, CancellationToken.None);
            }
            catch (GrainDbException refused)
            {
                failure = refused.Failure;
            }

            isOver = true;
        });
        Assert.True(cluster.Until(() => isOver, SimulatedCluster.EndsWithin));
        return failure;
    }
}
