using GrainDb.Simulation.Membership;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// The value of the membership group under power cuts, stops, cuts, changes of voters and clocks that are far apart.
/// </summary>
public sealed class MembershipGroupTests
{
    [Fact]
    public void No_seed_breaks_a_promise()
    {
        var seeds = Effort.Of(12, 200);
        var (counted, leaders, changes) = (0, 0, 0);
        foreach (var seed in Enumerable.Range(Effort.FirstSeed, seeds))
        {
            var run = new GroupRun(seed);
            var failures = run.Run();
            Assert.True(failures.Count == 0, $"seed {seed}: {string.Join('\n', failures)}");
            (counted, leaders, changes) = (counted + run.Count, leaders + run.Leaders, changes + run.VoterChanges);
        }

        Progress.Exceeds(seeds * 50, counted, "writes");
        Progress.Exceeds(seeds * 3, leaders, "leaders");
        Progress.Exceeds(seeds / 2, changes, "changes of voters");
    }
}
