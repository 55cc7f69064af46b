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
        var seeds = Effort.Of(25, 200);
        var (counted, leaders, changes) = (0, 0, 0);
        foreach (var seed in Enumerable.Range(1, seeds))
        {
            var run = new GroupRun(seed);
            var failures = run.Run();
            Assert.True(failures.Count == 0, $"seed {seed}: {string.Join('\n', failures)}");
            (counted, leaders, changes) = (counted + run.Count, leaders + run.Leaders, changes + run.VoterChanges);
        }

        Assert.True(
            counted > seeds * 50 && leaders > seeds * 3 && changes > seeds,
            $"only {counted} writes, {leaders} leaders and {changes} changes of voters"
        );
    }
}
