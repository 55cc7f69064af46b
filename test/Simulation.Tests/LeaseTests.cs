using GrainDb.Engine.Leases;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Leases;

namespace GrainDb.Simulation.Tests;

/// <summary>Leases whose holders and reapers die at any moment, and proof that the checks notice an error.</summary>
public sealed class LeaseTests
{
    private static readonly int Some = Effort.Of(1, 80);

    [Fact]
    public void No_seed_breaks_a_promise()
    {
        var results = Enumerable
            .Range(Effort.FirstSeed, Some)
            .AsParallel()
            .Select(seed => (Seed: seed, Run: LeaseRun.One(seed, Trace.None)))
            .ToList();
        Assert.Empty(
            results
                .Where(result => result.Run.Violation is not null)
                .Select(result => $"seed {result.Seed}: {result.Run.Violation}")
        );
        Progress.Exceeds(Some * 40, results.Sum(result => result.Run.Renewals), "renewals");
        Progress.Exceeds(Some * 10, results.Sum(result => result.Run.Expired), "leases expired");
        Progress.Exceeds(Some * 10, results.Sum(result => result.Run.KeysDeleted), "keys deleted");
        Progress.Exceeds(Some * 10, results.Sum(result => result.Run.Refusals), "puts refused");
    }

    [LongTheory]
    [InlineData(nameof(LeaseFaults.EndWithoutVersion), 5, "after its renewal")]
    [InlineData(nameof(LeaseFaults.DeleteWithoutVersion), 1, "is deleted, and")]
    [InlineData(nameof(LeaseFaults.RemoveRowsEarly), 6, "is forgotten")]
    [InlineData(nameof(LeaseFaults.ForgetEnded), 5, "outlives all holders")]
    [InlineData(nameof(LeaseFaults.PutUnchecked), 1, "has more than")]
    public void An_error_is_noticed(string error, int seed, string property)
    {
        using var made = DeliberateErrors.Make(typeof(LeaseFaults), error);
        SeedSearch.Notices(
            error,
            seed,
            each => LeaseRun.One(each, Trace.None).Violation?.Contains(property, StringComparison.Ordinal) == true,
            maxSeeds: 40
        );
    }

    [LongTheory]
    [InlineData(20, 12, 36)]
    [InlineData(20, 4, 64)] // every leader dies within the grace, and has counted half of its time at least
    public void Changes_of_the_leader_end_no_lease_early_and_keep_none_alive(int timeToLive, int every, int within)
    {
        Assert.Equal(5, ExpiredUnderChanges(timeToLive, every, within));
        using var made = DeliberateErrors.Make(typeof(LeaseFaults), nameof(LeaseFaults.ForgetAges));
        Assert.Equal(0, ExpiredUnderChanges(timeToLive, every, within));
    }

    [LongFact]
    public void Changes_of_the_leader_keep_no_long_lease_alive() =>
        Changes_of_the_leader_end_no_lease_early_and_keep_none_alive(timeToLive: 300, every: 45, within: 360);

    [LongTheory]
    [InlineData(null, 0)]
    [InlineData(nameof(LeaseFaults.NoGrace), 1)]
    public void Time_in_which_a_leader_with_a_quorum_commits_nothing_does_not_count(string? error, int endedEarly)
    {
        using var made = DeliberateErrors.Make(typeof(LeaseFaults), error);
        using var leases = new AbandonedLeases(seed: 1);
        var (nodes, range) = (leases.Cluster.Nodes, leases.Cluster.Range);
        leases.Grant(TimeSpan.FromSeconds(30));
        leases.Pass(5);
        leases.FillFollowers();
        leases.Pass(10);
        var leader = nodes.Serving(range);
        leases.Pass(50);
        Assert.NotNull(leader);
        Assert.Same(leader, nodes.Serving(range));
        nodes.Mend();

        leases.Pass(23);
        Assert.Equal(endedEarly, leases.FindLives().Count);
        leases.Pass(5);
        Assert.Single(leases.FindLives());
        Assert.Empty(leases.Cluster.Scan(LeaseCluster.Leases));
    }

    [Fact]
    public void Wall_clocks_that_step_back_keep_no_lease_alive()
    {
        using var leases = new AbandonedLeases(seed: 1);
        leases.Grant(TimeSpan.FromSeconds(10));
        leases.Pass(3);
        foreach (var machine in leases.Cluster.Nodes.Machines)
            (machine.Clocks.WallOffset, machine.Clocks.Lead) = (TimeSpan.FromHours(-2), TimeSpan.FromHours(2));

        leases.Pass(6);
        Assert.Empty(leases.FindLives());
        leases.Pass(4);
        Assert.Single(leases.FindLives());
    }

    [LongFact]
    public void A_seed_says_everything()
    {
        var trace = TraceOf(3);
        Assert.Equal(trace, TraceOf(3));
        Assert.NotEqual(trace, TraceOf(4));
    }

    /// <summary>Grants five leases, half a second apart. All times are seconds, without those of elections.</summary>
    private static int ExpiredUnderChanges(int timeToLive, int every, int within)
    {
        using var leases = new AbandonedLeases(seed: timeToLive + every);
        for (var step = 0; step < within * 2; step++)
        {
            if (step < 5)
                leases.Grant(TimeSpan.FromSeconds(timeToLive));
            if (step % (every * 2) == 0)
                leases.ReplaceLeader();
            leases.Pass(0.5);
        }

        var lives = leases.FindLives();
        Assert.All(lives, life => Assert.True(life.TotalSeconds >= timeToLive, $"a lease ends after {life}"));
        return lives.Count;
    }

    private static string TraceOf(int seed)
    {
        using var lines = new StringWriter();
        LeaseRun.One(seed, new Trace(lines));
        Assert.Contains("harm", lines.ToString(), StringComparison.Ordinal);
        return lines.ToString();
    }
}
