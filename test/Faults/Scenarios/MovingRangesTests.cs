using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Scenarios;

/// <summary>Nodes join and leave under load: ranges move to them and away from them.</summary>
public sealed class MovingRangesTests
{
    [LongFact]
    public async Task A_node_joins_and_another_one_leaves_for_good_and_no_request_fails()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        await using var run = await FaultRun.StartAsync(
            new WorkloadOptions { Patience = ClientPatience.Unhurried },
            new LoopbackNetwork(),
            null,
            cancellationToken
        );
        var newcomer = run.Cluster.Add();
        newcomer.Start();
        await newcomer.ReadyAsync(cancellationToken);
        await run.DoneAsync(operation => operation.Moves.Any(move => move.To.Contains(newcomer.Name)));
        await run.WholeAgainAsync($"{newcomer.Name} has its share");

        var leaving = run.Cluster.Nodes[0];
        var id = await run.Cluster.BeginAsync(newcomer, $"/v1/nodes/{leaving.Name}/decommission", cancellationToken);
        await run.DoneAsync(operation => operation.Id == id);
        var (exitCode, _) = await leaving.StopAsync(cancellationToken);
        Assert.Equal(0, exitCode);
        run.Cluster.Remove(leaving);
        await run.WholeAgainAsync($"{leaving.Name} is gone");

        await run.FinishWithoutFailedRequestAsync();
    }

    [LongFact]
    public async Task Nodes_that_are_killed_while_ranges_move_lose_nothing_and_the_moves_end()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        await using var run = await FaultRun.StartAsync(cancellationToken);
        var newcomer = run.Cluster.Add();
        newcomer.Start();
        await newcomer.ReadyAsync(cancellationToken);
        Assert.NotNull(await run.Cluster.FindOperationAsync(operation => operation.MovedBytes > 0, cancellationToken));

        // The first by name spreads the ranges, the newcomer gets them, and every old node leads some that move.
        foreach (var victim in new[] { run.Cluster.Nodes[0], newcomer, run.Cluster.Nodes[1] })
        {
            Promised.That(
                await run.Cluster.FindOperationAsync(operation => operation.MovedBytes > 0, cancellationToken)
                    is { State: "running" },
                "the kill comes after the moves"
            );
            await victim.KillAsync(cancellationToken);
            victim.Start();
            await victim.ReadyAsync(cancellationToken);
        }

        var since = run.History.Now;
        await run.DoneAsync(operation => operation.Moves.Any(move => move.To.Contains(newcomer.Name)));
        Promised.Within(TimeSpan.FromSeconds(30), run.History.Now - since, "finishing the moves");
        await run.WholeAgainAsync("the ranges have moved");
        await run.FinishAsync();
    }
}
