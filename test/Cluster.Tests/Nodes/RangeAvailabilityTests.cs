using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Grains.Nodes;

namespace GrainDb.Cluster.Tests.Nodes;

public sealed class RangeAvailabilityTests
{
    [LongFact]
    public async Task Lost_nodes_and_their_ranges_are_counted_until_the_nodes_are_back()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: true
        );
        Assert.Null((await cluster.PutAsync(0, "default", "k", "v")).Failure);
        var ranges = cluster.Service<RangeAvailability>(0);
        await UntilAsync(nodesDown: 0, () => ranges is { WithoutLeader: 0, WithoutQuorum: 0, Degraded: 0 });

        cluster.Crash(1);
        cluster.Crash(2);
        await UntilAsync(nodesDown: 2, () => ranges is { WithoutLeader: > 0, WithoutQuorum: > 0, Degraded: 0 });

        await cluster.RestartAsync(1);
        await UntilAsync(nodesDown: 1, () => ranges is { WithoutLeader: 0, WithoutQuorum: 0, Degraded: > 0 });

        await cluster.RestartAsync(2);
        await UntilAsync(nodesDown: 0, () => ranges.Degraded == 0);

        Task UntilAsync(int nodesDown, Func<bool> holds) =>
            cluster.UntilAsync(() =>
                Task.FromResult(ranges.NodesDown().Count(node => node.Value > 0) == nodesDown && holds())
            );
    }
}
