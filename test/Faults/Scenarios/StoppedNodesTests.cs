using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// SIGTERM under load: a rolling restart. Each node stops when <c>/health/may-stop</c> allows it, and no request may
/// fail.
/// </summary>
public sealed class StoppedNodesTests
{
    /// <summary>What an operator is promised.</summary>
    private static readonly TimeSpan GoneWithin = TimeSpan.FromSeconds(15);

    private static readonly WorkloadOptions Unhurried = new() { Patience = ClientPatience.Unhurried };

    [LongFact]
    public async Task Nodes_restarted_one_after_the_other_fail_no_request()
    {
        await using var run = await FaultRun.StartAsync(
            Unhurried,
            new LoopbackNetwork(),
            null,
            TestContext.Current.CancellationToken
        );
        foreach (var round in run.Rounds(few: 3))
            await RestartAsync(run, run.Cluster.Nodes[round % FaultRun.Nodes]);

        await run.FinishWithoutFailedRequestAsync();
    }

    /// <returns>When the old process was told to stop, and when it had ended.</returns>
    internal static async Task<(TimeSpan From, TimeSpan To)> RestartAsync(FaultRun run, ClusterNode node)
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        var since = run.History.Now;
        var (exitCode, took) = await node.StopAsync(cancellationToken);
        Report.Say($"{node.Name} stopped in {took.TotalMilliseconds:0} ms");
        Assert.Equal(0, exitCode);
        Promised.Within(GoneWithin + run.StalledSince(since), took, $"stopping {node.Name}");
        node.Start();
        await node.MayStopAsync(cancellationToken);
        return (since, since + took);
    }
}
