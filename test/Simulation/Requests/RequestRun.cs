using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Requests;

/// <summary>
/// Clients on nodes with the real control plane and the real request path, from one seed. Things break, everything is
/// mended, and then each answer is compared with the versions that the database has.
/// </summary>
internal static class RequestRun
{
    private const int Clients = 4;

    /// <summary>Returns the first broken property; null if all hold.</summary>
    public static string? One(int seed, Trace trace)
    {
        var world = new World(seed, trace);
        var kind = seed & 7;
        var cluster = new ControlCluster(world, [.. Enumerable.Repeat("local", kind < 2 ? 3 : 5)]);
        if (!cluster.HasFailed)
            cluster.Create(RequestHistory.Keyspace);
        if (cluster.HasFailed)
            return world.Failures[0];

        var history = new RequestHistory(world);
        var feed = new FeedClient(new(cluster, "feed"), cluster.Catalog.Version);
        var scenarios = new OutcomeScenarios(cluster, history);
        if (kind == 5)
            scenarios.GiveUpDuringSplit();
        else if (kind == 6)
            scenarios.JumpClocksAfterLostAnswer();

        var clients = Enumerable
            .Range(1, Clients)
            .Select(number => new RequestClient(new(cluster, $"client{number}"), history))
            .ToList();
        clients.ForEach(client => client.Start());
        feed.Start();
        new RequestTroubles(cluster).Run();
        clients.ForEach(client => client.Stop());
        cluster.Expect(
            cluster.Until(() => clients.TrueForAll(client => client.HasEnded), ControlCluster.EndsWithin),
            "a client's request does not end"
        );
        cluster.AwaitJobs();
        new RequestJudge(cluster, history, feed).Judge(before: kind == 7 ? scenarios.AskAfterDeadlines : null);
        return world.Failures.FirstOrDefault();
    }
}
