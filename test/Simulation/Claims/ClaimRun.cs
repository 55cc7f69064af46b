using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Networks;
using GrainDb.Simulation.Requests;

namespace GrainDb.Simulation.Claims;

/// <summary>
/// Unequal callers on busy keys. The seed chooses a <see cref="CallerMix"/>. In a calm run it works without claims and
/// then with them, and no kind of caller may be much worse off. In a rough run nodes drop claims at random and things
/// break, and then the keys must still have counted every commit once. Not much worse off means half of its rate, or
/// three quarters of what equal turns would give it.
/// </summary>
internal static class ClaimRun
{
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(6);

    /// <summary>Slower links than usual mean fewer commits in a round, and so a cheaper run.</summary>
    private static readonly LinkFaults Links = new() { Delay = TimeSpan.FromMilliseconds(2) };

    public static CallerMix MixOf(int seed) => CallerMix.All[seed % CallerMix.All.Length];

    public static bool IsCalm(int seed) => seed / CallerMix.All.Length % 2 == 0;

    /// <summary>Returns the first broken property; null if all hold.</summary>
    public static string? One(int seed, Trace trace)
    {
        var (world, mix) = (new World(seed, trace), MixOf(seed));
        var profile = IsCalm(seed) ? Profile.WithFixedRanges(nodes: 3) : Profile.WithUsualTimes(nodes: 3);
        using var cluster = new SimulatedCluster(world, profile);
        var keyspaces = Array.ConvertAll(CallerMix.Keyspaces, name =>
            DataKeyspace.Descriptor with
            {
                Name = name,
                ReplicationFactor = 3,
            }
        );
        cluster.Create(keyspaces[0], keyspaces[1..]);
        cluster.BeginTroubles();
        cluster.Network.Faults = Links;
        if (IsCalm(seed))
            Compare(cluster, mix);
        else
            Run(cluster, mix, usesClaims: true, meanwhile: new RequestTroubles(cluster, keyspaces[1].Name).Run);
        cluster.Expect(
            cluster.Until(
                () => cluster.Catalog.Ranges.All(range => cluster.Serving(range.Id) is not { Claims.Count: > 0 }),
                TimeSpan.FromSeconds(5)
            ),
            "a queue keeps a claim"
        );
        return world.Failures.FirstOrDefault();
    }

    private static void Compare(SimulatedCluster cluster, CallerMix mix)
    {
        var (without, with) = (Run(cluster, mix, usesClaims: false), Run(cluster, mix, usesClaims: true));
        foreach (var kind in mix.Kinds)
        {
            var counts = $"{with.CommitsOf(kind)} commits with claims and {without.CommitsOf(kind)} without";
            cluster.World.Trace.Write(cluster.World, null, $"in the mix {mix.Name}, {kind.Name} has {counts}");
            if (mix.FindWorseOff(kind, with.CommitsOf, without.CommitsOf) is { } harm)
                cluster.Expect(holds: false, $"in the mix {mix.Name}, {kind.Name} {harm}: {counts}");
        }
    }

    private static MixRound Run(SimulatedCluster cluster, CallerMix mix, bool usesClaims, Action? meanwhile = null)
    {
        var process = new ClientProcess(cluster, usesClaims ? "with-claims" : "without-claims");

        // The same choice for both rounds: a program with one endpoint, or one behind a load balancer.
        var only = cluster.World.NewRandom("endpoints").Next(2 * cluster.Names.Length);
        var program = new SimulatedProgram(
            process,
            () => cluster.Names.ElementAtOrDefault(only) ?? process.AnyNode(),
            mix.Connections,
            usesClaims
        );
        var round = new MixRound(mix, program, $"{process.Name}/", process.Time);
        Await(() => round.RunAsync(Round), meanwhile);
        if (meanwhile is not null)
            cluster.AwaitJobs();
        Await(async () =>
        {
            if (await round.FindWrongCountAsync() is { } wrong)
                cluster.Expect(holds: false, wrong);
        });
        return round;

        void Await(Func<Task> work, Action? beside = null)
        {
            var hasEnded = false;
            process.Start(async () =>
            {
                await work();
                hasEnded = true;
            });
            beside?.Invoke();
            cluster.Expect(cluster.Until(() => hasEnded, SimulatedCluster.EndsWithin), "a call does not end");
        }
    }
}
