using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Control;
using GrainDb.Engine.Maintenance;
using GrainDb.Grains.Node;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Replication;

public sealed class ReturnedNodesTests
{
    [LongFact]
    public async Task A_node_that_came_back_serves_at_once_and_does_not_lead_while_it_settles()
    {
        using var directory = new TestDirectory();
        await using var cluster = await StartAsync(directory);
        var range = await WatchedRange.CreateAsync(cluster, "kept");
        var best = range.Order[0];

        await RestartBestAsync(cluster, range);
        await range.UntilWrittenAsync(best, "key", "through it");
        await cluster.UntilAsync(() => Task.FromResult(range.IsSettled(range.Order)));
        var driver = cluster.Service<Engine.Wiring.Node>(range.Order[1]).Loops.OfType<SupervisorDriver>().Single();
        var enough = driver.Rounds + 12; // a leader may hand over in every fifth round
        await cluster.UntilAsync(() => Task.FromResult(driver.Rounds >= enough));
        Assert.False(range.Leads(best));
    }

    [LongFact]
    public async Task A_node_that_came_back_forwards_while_its_own_replica_does_not_open()
    {
        using var directory = new TestDirectory();
        await using var cluster = await StartAsync(directory);
        var range = await WatchedRange.CreateAsync(cluster, "kept");
        var best = range.Order[0];
        await RestartBestAsync(cluster, range);
        await cluster.UntilAsync(() => Task.FromResult(range.IsSettled(range.Order)));

        var host = range.Host(best);
        host.Freeze(range.Id, Timeout.InfiniteTimeSpan); // so that no heartbeat opens it again
        await host.UnloadAsync(range.Id, TestContext.Current.CancellationToken);
        using (await host.FindSlot(range.Id)!.Lock.EnterAsync()) // opening needs this lock
            await range.UntilWrittenAsync(best, "key", "through it");
    }

    [LongFact]
    public async Task Another_node_is_elected_while_the_replica_of_the_first_does_not_open()
    {
        using var directory = new TestDirectory();
        await using var cluster = await StartAsync(directory);
        var range = await WatchedRange.CreateAsync(cluster, "kept");
        var host = range.Host(range.Order[0]);

        // Its leadership ends with that, and the followers miss nobody. A request asks it first.
        await host.UnloadAsync(range.Id, TestContext.Current.CancellationToken);
        using (await host.FindSlot(range.Id)!.Lock.EnterAsync())
            Assert.Null((await cluster.PutAsync(range.Order[1], range.Keyspace, "key", "through another")).Failure);
    }

    private static Task<GrainDbCluster> StartAsync(TestDirectory directory) =>
        GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (_, services) => services.AddSingleton(ControlOptions.Default with { SettlingTime = TimeSpan.MaxValue })
        );

    /// <summary>The second node leads afterwards, and the first one has missed a write.</summary>
    private static async Task RestartBestAsync(GrainDbCluster cluster, WatchedRange range)
    {
        await cluster.StopAsync(range.Order[0]);
        await range.UntilWrittenAsync(range.Order[1], "key", "while it is away");
        await cluster.RestartAsync(range.Order[0]);
    }
}
