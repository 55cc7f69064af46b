namespace GrainDb.Simulation.Tests;

/// <summary>Shows that some seed notices a deliberate error.</summary>
internal static class SeedSearch
{
    /// <summary>The bound for which the simulator was built; most errors need a handful.</summary>
    private const int MaxSeeds = 1000;

    private const int SeedsAtOnce = 2;

    /// <summary>
    /// Tries the seed that is known to notice the error. A change of the machines can give that seed another run, so
    /// the search then begins anew, and a warning names the seed to put into the test. It tries the seeds that
    /// differ from the known one by a multiple of <paramref name="step"/>.
    /// </summary>
    public static void Notices(
        string error,
        int knownSeed,
        Func<int, bool> notices,
        int maxSeeds = MaxSeeds,
        int step = 1
    )
    {
        if (notices(knownSeed))
            return;
        foreach (
            var seeds in Enumerable
                .Range(1, maxSeeds)
                .Select(index => (index * step) + (knownSeed % step))
                .Chunk(SeedsAtOnce)
        )
        {
            if (seeds.AsParallel().Where(notices).ToList() is [_, ..] noticing)
            {
                TestContext.Current.AddWarning($"{error}: seed {noticing.Min()} notices it, not seed {knownSeed}");
                return;
            }
        }

        Assert.Fail($"{maxSeeds} seeds, and nobody noticed {error}");
    }

    /// <summary>The same for runs of a cluster of strong ranges.</summary>
    public static void Notices(string error, int knownSeed, RunOptions options) =>
        Notices(error, knownSeed, seed => Run.One(seed, options.Plain(), Core.Trace.None).Violations.Count > 0);
}
