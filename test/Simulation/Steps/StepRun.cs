using GrainDb.Engine.Participants;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Requests;

namespace GrainDb.Simulation.Steps;

/// <summary>
/// Sagas whose service commits its steps in transactions of its own, from one seed. Things break, everything is mended,
/// and then the end of each saga is compared with what its service has written.
/// </summary>
internal static class StepRun
{
    private const int Callers = 3;

    /// <summary>Returns the first broken property; null if all hold.</summary>
    public static string? One(int seed, Trace trace)
    {
        var world = new World(seed, trace);
        using var cluster = new SimulatedCluster(world, Profile.WithUsualTimes(nodes: 3));
        cluster.Create(StepSaga.CountsKeyspace, StepSaga.RecordsKeyspace);
        cluster.BeginTroubles();
        if (cluster.HasFailed)
            return world.Failures[0];

        var sagas = new Dictionary<string, StepSaga>(StringComparer.Ordinal);
        var service = new StepService(new ClientProcess(cluster, "service"), sagas);
        cluster.FormSagaWrites = service.FormRecordAsync;
        var working = Callers;
        for (var number = 0; number < Callers; number++)
        {
            var caller = new StepCaller(service);
            service.Process.Start(async () =>
            {
                while (cluster.AreThingsBreaking)
                {
                    var saga = new StepSaga($"s{sagas.Count}", service.Process.Time.GetUtcNow());
                    sagas.Add(saga.Id, saga);
                    await caller.RunAsync(saga);
                }

                working--;
            });
        }

        new RequestTroubles(cluster, StepSaga.Counts.Name).Run(troubles: 6);
        cluster.Expect(cluster.Until(() => working == 0, SimulatedCluster.EndsWithin), "a saga does not end");
        cluster.AwaitJobs();
        Judge(cluster, [.. sagas.Values]);
        return world.Failures.FirstOrDefault();
    }

    private static void Judge(SimulatedCluster cluster, StepSaga[] sagas) =>
        cluster.Insist("reading the counts of steps", async node =>
        {
            string[] keys = [.. sagas.SelectMany(saga => new[] { saga.Counter(false), saga.Counter(true) })];
            var read = await node.Requests.SystemTransactions.TransactAsync(
                new TransactRequest { Reads = [.. keys.Select(StepSaga.Counts.Read)] },
                cluster.Profile.CallTimeout,
                CancellationToken.None
            );
            var rows = read.Failure is { } failure
                ? throw new GrainDbException(failure)
                : KnownRows.Of(keys, read.Reads);
            foreach (var saga in sagas)
            {
                if (saga.FindFault(rows.Integer(saga.Counter(false)), rows.Integer(saga.Counter(true))) is { } fault)
                    cluster.World.Fail($"the step of {saga.Id} {fault}");
            }
        });
}
