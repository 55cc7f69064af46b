using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Replication;
using GrainDb.Engine.Maintenance;
using GrainDb.Grains.Node;

namespace GrainDb.Cluster.Tests.Ranges;

public sealed class CollectionIntervalTests
{
    /// <summary>Only the wall clock moves, so the leader is as young as one that has just taken over.</summary>
    [LongFact]
    public async Task A_young_leader_collects_a_range_that_nobody_has_collected_for_an_hour()
    {
        using var directory = new TestDirectory();
        var byHand = new StorageOptions { MaintenanceInterval = TimeSpan.FromDays(1) };
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1], byHand);
        var range = await WatchedRange.CreateAsync(cluster, "kept");
        var (garbage, leader) = (cluster.Service<GarbageCollection>(0), range.LeaderOn(0)!);
        Assert.False(garbage.IsDue(leader, TimeSpan.Zero));

        await cluster.ClockAsync(TimeSpan.FromHours(3));

        Assert.True(garbage.IsDue(leader, TimeSpan.Zero));
        Assert.False(garbage.IsDue(leader, TimeSpan.FromHours(1)));
        Assert.False((await garbage.CollectAsync(leader)).IsZero);
        Assert.False(garbage.IsDue(leader, TimeSpan.Zero));
    }
}
