using GrainDb.Client;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Storage;
using GrainDb.Server;

namespace GrainDb.Cluster.Tests.Steps;

public sealed class StepThreadTests
{
    private const string Definition = """
        {"steps":[{"name":"book","service":"old","action":"book","compensation":"unbook"},
                  {"name":"approve","service":"bank","action":"approve","kind":"pivot"}]}
        """;

    /// <summary>If it blocked there, it would hold up other ranges. The first write of a log takes no turn.</summary>
    [LongFact]
    public async Task A_step_does_not_run_on_the_thread_of_a_turn()
    {
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Nodes = 1,
                Patience = Hanging.Limit,
                ConfigureNode = silo =>
                    silo.AddSagaStep<Looking>("old", "book", "unbook").AddSagaStep<Bank.Approve>("bank", "approve"),
            }
        );
        await cluster.UntilAsync(() => Task.FromResult(cluster.Service<NodeStorage>(0).Journal.IsOpen));
        var sagas = new Sagas.SagaClient(cluster);
        await sagas.DefineAsync("book", Definition);

        foreach (var id in new[] { "a", "b", "c" })
        {
            Assert.Null(
                (await sagas.StartAsync(0, id, "book", """{"account":"a","amount":5,"isAllowed":false}""")).Failure
            );
            Assert.Equal("compensated", (await sagas.EndAsync(0, id)).Summary.Status);
            Assert.Equal("false"u8.ToArray(), (await cluster.GetAsync(0, "default", "inTurn")).Value.ToArray());
        }
    }

    private sealed class Looking(GrainDbClient db) : ExternalStep<object, bool>
    {
        public override Task<bool> DoAsync(object input, StepContext context) => Task.FromResult(true);

        public override Task UndoAsync(object input, StepContext context) =>
            db.Keyspace<bool>("default")
                .PutAsync(
                    "inTurn",
                    Environment.StackTrace.Contains(nameof(Engine.Wal.Journals.WriteTurns), StringComparison.Ordinal)
                );
    }
}
