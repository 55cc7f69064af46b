using System.Net;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Maintenance;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Cluster.Tests.Replication;

public sealed class ReturnedNodesTests
{
    private readonly CountedTime _time = new();

    [Fact]
    public void A_node_settles_after_each_return_but_not_when_it_is_first_seen()
    {
        var nodes = new ReturnedNodes(_time);
        nodes.Note("a", Silo(1));
        nodes.Note("b", Silo(9));
        Assert.False(nodes.IsSettling("a", Silo(1)));
        foreach (var generation in (int[])[2, 3])
        {
            Assert.True(nodes.IsSettling("a", Silo(generation)));
            nodes.Note("a", Silo(generation));
            Assert.False(nodes.IsSettling("b", Silo(9)));
            _time.Advance(ReturnedNodes.SettlingTime - TimeSpan.FromMilliseconds(1));
            nodes.Note("a", Silo(generation));
            Assert.True(nodes.IsSettling("a", Silo(generation)));
            _time.Advance(TimeSpan.FromMilliseconds(1));
            Assert.False(nodes.IsSettling("a", Silo(generation)));
        }
    }

    [Fact]
    public async Task A_node_that_came_back_serves_at_once_and_leads_after_it_has_settled()
    {
        using var directory = new TestDirectory();
        await using var cluster = await StartAsync(directory);
        var range = await WatchedRange.CreateAsync(cluster, "kept");
        var best = range.Order[0];

        await RestartBestAsync(cluster, range);
        await range.UntilWrittenAsync(best, "key", "through it");
        await cluster.UntilAsync(() => Task.FromResult(range.IsSettled(range.Order)));
        var readings = _time.Readings;
        // A leader reads it whenever it would hand over.
        await cluster.UntilAsync(() => Task.FromResult(_time.Readings > readings + 20 || range.Leads(best)));
        Assert.False(range.Leads(best));

        _time.Advance(ReturnedNodes.SettlingTime);
        await cluster.UntilAsync(() => Task.FromResult(range.Leads(best)));
    }

    [Fact]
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
        using (await host.FindSlot(range.Id)!.EnterAsync()) // opening needs this turn
            await range.UntilWrittenAsync(best, "key", "through it");
    }

    private Task<GrainDbCluster> StartAsync(TestDirectory directory) =>
        GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (_, services) => services.AddSingleton(new ReturnedNodes(_time))
        );

    /// <summary>The second node leads afterwards, and the first one has missed a write.</summary>
    private static async Task RestartBestAsync(GrainDbCluster cluster, WatchedRange range)
    {
        await cluster.StopAsync(range.Order[0]);
        await range.UntilWrittenAsync(range.Order[1], "key", "while it is away");
        await cluster.RestartAsync(range.Order[0]);
    }

    private static SiloAddress Silo(int generation) => SiloAddress.New(IPAddress.Loopback, 11111, generation);

    private sealed class CountedTime : FakeTimeProvider
    {
        private int _readings;

        public int Readings => Volatile.Read(ref _readings);

        public override long GetTimestamp()
        {
            Interlocked.Increment(ref _readings);
            return base.GetTimestamp();
        }
    }
}
