using System.Text;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Eventual;

/// <summary>What one seed gave.</summary>
/// <param name="Seed">The seed.</param>
/// <param name="Violations">Broken promises; none is what is hoped for.</param>
/// <param name="Succeeded">Operations that succeeded.</param>
/// <param name="Moves">Moves that were finished.</param>
/// <param name="LostDisks">Disks that were lost.</param>
/// <param name="LostJournals">Journals that were lost.</param>
/// <param name="HadAbsences">Whether volumes went away.</param>
/// <param name="Collections">Rounds that forgot tombstones.</param>
internal sealed record EventualRunResult(
    int Seed,
    IReadOnlyList<string> Violations,
    int Succeeded,
    int Moves,
    int LostDisks,
    int LostJournals,
    bool HadAbsences,
    int Collections
)
{
    /// <summary>Listings that were read to their end.</summary>
    public int Listings { get; init; }

    /// <summary>Rows whose loads were acknowledged.</summary>
    public int LoadedRows { get; init; }
}

/// <summary>
/// One run: clients work while things break; then everything is mended, and all replicas have to become equal; then
/// they are judged.
/// </summary>
internal static class EventualRun
{
    private const int LoggedSetAside = 1152;
    private const int LoggedForgotten = 2111;

    /// <param name="seed">The seed.</param>
    /// <param name="scenario">The scenario that is wanted; null for any.</param>
    /// <param name="policy">The policy that is wanted; null for any.</param>
    /// <param name="trace">Told what happens.</param>
    /// <param name="isTiny">Whether bounds are tiny; null for in some runs.</param>
    public static EventualRunResult One(
        int seed,
        EventualScenario? scenario,
        ConflictPolicy? policy,
        Trace trace,
        bool? isTiny = false
    )
    {
        var world = new World(seed, trace);
        var profile = EventualProfile
            .Draw(world.NewRandom("profile"), scenario, policy)
            .WithAnyBounds(world.NewRandom("bounds"), isTiny);
        var idempotency = IdempotencyProfile.Draw(world.NewRandom("idempotency"));
        var jumpsFar = 2 * profile.WallOffset > idempotency.Bounds.Guarantee;
        using var cluster = new SimulatedCluster(
            world,
            profile.ToCluster() with
            {
                Idempotency = jumpsFar ? idempotency.OverJumps : idempotency,
                HasRuns = isTiny != false && world.NewRandom("runs").Next(2) == 0,
                IsWindows = isTiny != false && world.NewRandom("windows").Next(4) == 0,
            }
        );
        var (keyspace, history) = (new EventualKeyspace(cluster), new EventualHistory(world, profile));
        keyspace.Create(firstPlace: 1);
        BeginTroubles(cluster, maySqueeze: scenario is null && isTiny != false);

        // Where clocks are an hour apart, most nodes would refuse every limit.
        var racesLimits = isTiny != false && profile.Scenario == EventualScenario.None && !jumpsFar;
        var late = new LateAttempts(cluster, racesLimits);
        var clients = Enumerable.Range(1, 4).Select(NewClient).ToList();
        clients.ForEach(client => client.Process.Start(client.RunAsync));

        // It changes a run, so tests that name a seed leave it out.
        var bulk =
            profile.IsByChance && isTiny != false ? new BulkClient(cluster, history, new(cluster, "bulk")) : null;
        bulk?.Start();
        var course = new EventualScenarios(cluster, keyspace, history, NewClient(0));
        course.Run();
        cluster.Mend();
        var rests = cluster.Until(
            () =>
                clients.TrueForAll(client => client.IsDone)
                && bulk?.IsDone != false
                && keyspace.Wake()
                && keyspace.IsAtRest,
            SimulatedCluster.EndsWithin
        );
        cluster.Expect(rests, $"the mended replicas do not become equal in time: {keyspace}");
        var logged = cluster.Machines.SelectMany(node => node.Logged).ToLookup(id => id);
        var hasLost = profile.LosesDisks && course.LostDisks + course.LostJournals + logged[LoggedSetAside].Count() > 0;
        if (!cluster.HasFailed)
            Judge(cluster, keyspace, history, hasLost);
        late.Deliver(mayTakeMinutes: isTiny != false);
        return new(
            seed,
            [.. world.Failures],
            clients.Sum(client => client.Succeeded),
            cluster.Checks.Moves,
            course.LostDisks,
            course.LostJournals,
            profile.HasAbsences,
            logged[LoggedForgotten].Count()
        )
        {
            Listings = bulk?.Listings ?? 0,
            LoadedRows = bulk?.LoadedRows ?? 0,
        };

        EventualClient NewClient(int number) => new(cluster, history, new(cluster, $"client{number}"), late);
    }

    private static void BeginTroubles(SimulatedCluster cluster, bool maySqueeze)
    {
        var world = cluster.World;
        cluster.BeginTroubles();
        if (!cluster.Profile.Eventual!.IsByChance)
            return;
        _ = new Troublemaker(cluster);
        if (cluster.Profile.HasAbsences)
            _ = new VolumeTroubles(cluster);
        if (world.NewRandom("roles").Next(3) == 0)
            new Deactivations(cluster).Next();
        if (maySqueeze && world.NewRandom("memory").Next(5) == 0)
            SimulatedMemory.Squeeze(world, [.. cluster.Machines.Select(node => node.Memory)], () =>
                cluster.AreThingsBreaking
            );
    }

    private static void Judge(
        SimulatedCluster cluster,
        EventualKeyspace keyspace,
        EventualHistory history,
        bool hasLost
    )
    {
        var replicas = keyspace.Partitions.SelectMany(keyspace.ReplicasOf).ToList();
        var conflicts = replicas
            .SelectMany(replica => replica!.GetConflicts(Lsn.Zero, int.MaxValue))
            .Select(conflict => conflict.Record)
            .ToList();
        foreach (var key in EventualClient.Keys.Concat(history.ScenarioKeys))
        {
            var bytes = Encoding.UTF8.GetBytes(key);
            var row = keyspace.PartitionOf(key);
            var states = keyspace.ReplicasOf(row).Select(each => EventualKeyspace.StateOf(each!, row, bytes)).ToList();
            if (states.Distinct().Count() > 1)
                cluster.World.Fail($"{key} differs although the trees do not: {string.Join(" | ", states)}");
            history.JudgeEnd(key, states[0], conflicts, hasLost);
        }

        cluster.Expect(replicas.TrueForAll(replica => replica!.VerifyTree()), "a tree is not that of its states");
    }
}
