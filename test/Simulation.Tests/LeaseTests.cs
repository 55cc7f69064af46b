using GrainDb.Engine.Leases;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Leases;

namespace GrainDb.Simulation.Tests;

/// <summary>Leases whose holders and reapers die at any moment, and proof that the checks notice an error.</summary>
public sealed class LeaseTests
{
    private static readonly int Some = Effort.Of(20, 3_000);

    [Fact]
    public void No_seed_breaks_a_promise()
    {
        var results = Enumerable
            .Range(Effort.FirstSeed, Some)
            .AsParallel()
            .Select(seed => (Seed: seed, Run: LeaseRun.One(seed, Trace.None)))
            .ToList();
        var violations = results
            .OrderBy(result => result.Seed)
            .SelectMany(result => result.Run.Violations.Select(violation => $"seed {result.Seed}: {violation}"))
            .ToList();
        Assert.True(violations.Count == 0, $"{violations.Count}: " + string.Join('\n', violations.Take(5)));
        Progress.Exceeds(Some * 40, results.Sum(result => result.Run.Renewals), "renewals");
        Progress.Exceeds(Some * 10, results.Sum(result => result.Run.Expired), "leases expired");
        Progress.Exceeds(Some * 10, results.Sum(result => result.Run.KeysDeleted), "keys deleted");
        Progress.Exceeds(Some * 10, results.Sum(result => result.Run.Refusals), "puts refused");
    }

    [Theory]
    [InlineData(nameof(LeaseFaults.NoGrace), 104)]
    [InlineData(nameof(LeaseFaults.EndWithoutVersion), 5)]
    [InlineData(nameof(LeaseFaults.DeleteWithoutVersion), 1)]
    [InlineData(nameof(LeaseFaults.RemoveRowsEarly), 10)]
    [InlineData(nameof(LeaseFaults.ForgetEnded), 13)]
    [InlineData(nameof(LeaseFaults.PutUnchecked), 1)]
    public void An_error_is_noticed(string error, int seed)
    {
        using var made = DeliberateErrors.Make(typeof(LeaseFaults), error);
        SeedSearch.Notices(error, seed, each => LeaseRun.One(each, Trace.None).Violations.Count > 0);
    }

    [Theory]
    [InlineData(20, 12, 36)]
    [InlineData(20, 4, 48)] // every leader dies within the grace
    [InlineData(300, 45, 360)]
    public void Changes_of_the_leader_end_no_lease_early_and_keep_none_alive(int timeToLive, int every, int within)
    {
        Assert.Equal(5, ExpiredUnderChanges(timeToLive, every, within));
        using var made = DeliberateErrors.Make(typeof(LeaseFaults), nameof(LeaseFaults.ForgetAges));
        Assert.Equal(0, ExpiredUnderChanges(timeToLive, every, within));
    }

    [Fact]
    public void Time_in_which_a_leader_with_a_quorum_commits_nothing_does_not_count()
    {
        var leases = new AbandonedLeases(seed: 1);
        leases.Grant(TimeSpan.FromSeconds(30));
        leases.Pass(TimeSpan.FromSeconds(5));
        leases.Trouble.RefusesWrites = true;
        leases.Pass(TimeSpan.FromMinutes(1));
        leases.Trouble.RefusesWrites = false;

        leases.Pass(TimeSpan.FromSeconds(23));
        Assert.Equal(0, leases.Expired);
        leases.Pass(TimeSpan.FromSeconds(5));
        Assert.Equal(1, leases.Expired);
        Assert.Empty(leases.Rows);
    }

    [Fact]
    public void A_seed_says_everything()
    {
        Assert.Equal(TraceOf(3), TraceOf(3));
        Assert.NotEqual(TraceOf(3), TraceOf(4));
    }

    /// <summary>Grants five leases, half a second apart. All times are seconds.</summary>
    private static int ExpiredUnderChanges(int timeToLive, int every, int within)
    {
        var leases = new AbandonedLeases(seed: timeToLive + every);
        for (var step = 0; step < within * 2; step++)
        {
            if (step < 5)
                leases.Grant(TimeSpan.FromSeconds(timeToLive));
            if (step % (every * 2) == 0)
                leases.ReplaceLeader();
            leases.Pass(TimeSpan.FromSeconds(0.5));
        }

        Assert.Empty(leases.Violations);
        return leases.Expired;
    }

    private static string TraceOf(int seed)
    {
        using var lines = new StringWriter();
        LeaseRun.One(seed, new Trace(lines));
        return lines.ToString();
    }
}
