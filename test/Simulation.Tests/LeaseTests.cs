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
    [InlineData(nameof(LeaseFaults.NoGrace), 36)]
    [InlineData(nameof(LeaseFaults.EndWithoutVersion), 1)]
    [InlineData(nameof(LeaseFaults.DeleteWithoutVersion), 1)]
    [InlineData(nameof(LeaseFaults.RemoveRowsEarly), 10)]
    [InlineData(nameof(LeaseFaults.ForgetEnded), 5)]
    [InlineData(nameof(LeaseFaults.PutUnchecked), 1)]
    public void An_error_is_noticed(string error, int seed)
    {
        using var made = DeliberateErrors.Make(typeof(LeaseFaults), error);
        SeedSearch.Notices(error, seed, each => LeaseRun.One(each, Trace.None).Violations.Count > 0);
    }

    [Fact]
    public void A_seed_says_everything()
    {
        Assert.Equal(TraceOf(3), TraceOf(3));
        Assert.NotEqual(TraceOf(3), TraceOf(4));
    }

    private static string TraceOf(int seed)
    {
        using var lines = new StringWriter();
        LeaseRun.One(seed, new Trace(lines));
        return lines.ToString();
    }
}
