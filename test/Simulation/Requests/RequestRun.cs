using GrainDb.Engine.Catalog;
using GrainDb.Simulation.Changes;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Leases;

namespace GrainDb.Simulation.Requests;

/// <summary>
/// Transactions, scans, a feed, leases and steps of sagas on nodes with the product's times, from one seed. Things
/// break, everything is mended, and then each answer is compared with the versions that the database has.
/// </summary>
internal static class RequestRun
{
    /// <summary>Seeds that differ by a multiple of this are of one kind.</summary>
    public const int Kinds = 8;

    private const int Clients = 4;

    /// <summary>Returns the first broken property; null if all hold.</summary>
    public static string? One(int seed, Trace trace) => One(seed, trace, hasClients: true, racesLimits: true);

    /// <summary>
    /// Without clients, a run has only the scenario of its kind. <see cref="LateAttempts"/> explains the limits.
    /// </summary>
    public static string? One(int seed, Trace trace, bool hasClients, bool racesLimits)
    {
        var world = new World(seed, trace);
        var kind = seed % Kinds;
        using var cluster = new SimulatedCluster(world, Draw(kind, world.NewRandom("profile")));
        cluster.Data.Keys.UnionWith(RequestHistory.Keys);
        cluster.Create(
            RequestHistory.Keyspace,
            StepClient.Keyspace,
            LeaseClient.Keyspace,
            SystemKeyspaces.LeasesKeyspace(region: null)
        );
        cluster.BeginTroubles();
        if (cluster.HasFailed)
            return world.Failures[0];

        var history = new RequestHistory(world);
        var feed = new FeedReader(cluster, number: 1);
        var scenarios = new OutcomeScenarios(cluster, history);
        if (kind == 5)
            scenarios.GiveUpDuringSplit();
        else if (kind == 6)
            scenarios.JumpClocksAfterLostAnswer();

        feed.Start();
        var late = new LateAttempts(cluster, racesLimits);
        if (hasClients)
            Work(cluster, history, late);
        new RequestJudge(cluster, history, feed).Judge(before: kind == 7 ? scenarios.AskAfterDeadlines : null);
        late.Deliver(mayTakeMinutes: racesLimits);
        return world.Failures.FirstOrDefault();
    }

    /// <summary>The scenarios at the start of a run need nodes that live.</summary>
    private static Profile Draw(int kind, Random random) =>
        Profile.WithUsualTimes(kind < 2 ? 3 : 5) with
        {
            HasRuns = random.Next(3) == 0,
            IsWindows = kind < 5 && random.Next(4) == 0,
            CrashPerFileOperation = kind < 5 && random.Next(3) == 0 ? 0.001 : 0,
        };

    private static void Work(SimulatedCluster cluster, RequestHistory history, LateAttempts late)
    {
        var clients = Enumerable
            .Range(1, Clients)
            .Select(number => new RequestClient(new(cluster, $"client{number}"), history, late))
            .ToList();
        clients.ForEach(client => client.Start());

        new LeaseClient(cluster, new(cluster, "holder")).Start();
        var steps = new StepClient(cluster, new(cluster, "saga"));
        steps.Start();
        new RequestTroubles(cluster).Run();
        clients.ForEach(client => client.Stop());
        cluster.Expect(
            cluster.Until(() => clients.TrueForAll(client => client.HasEnded), SimulatedCluster.EndsWithin),
            "a client's request does not end"
        );
        cluster.AwaitJobs();
        steps.Judge();
        LeaseClient.ExpectNoKeys(cluster);
    }
}
