using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Replication;
using GrainDb.Engine.Maintenance;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Cluster.Tests.Ranges;

public sealed class MaintenanceStopTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>A node that stops ends its leaders only after its loops, so each would wait for the other.</summary>
    [LongFact]
    public async Task A_stop_ends_a_collection_whose_record_finds_no_quorum()
    {
        using var directory = new TestDirectory();
        var byHand = new StorageOptions
        {
            MaintenanceInterval = TimeSpan.FromDays(1),
            ShortestCollectionInterval = TimeSpan.Zero,
        };
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], byHand);
        var keyspace = new KeyspaceDescriptor { Name = "short", Retention = KeyspaceLimits.MinRetention };
        await cluster.Keyspaces(0).CreateAsync(keyspace, Token);
        var range = await WatchedRange.FindAsync(cluster, keyspace.Name);
        using var held = await range.HoldLeaderAsync();
        var first = range.Order[0];
        Assert.SkipUnless(
            range.LeaderOn(first)!.Epoch.Value == 1,
            "a leader with a predecessor collects only after minutes"
        );
        var garbage = cluster.Service<GarbageCollection>(first);
        await cluster.UntilAsync(() => Task.FromResult(garbage.IsDue(range.LeaderOn(first)!, TimeSpan.Zero)));
        foreach (var follower in range.Order[1..])
            range.Host(follower).Freeze(range.Id, Timeout.InfiniteTimeSpan);
        using var stopping = new CancellationTokenSource();
        var retention = range.LeaderOn(first)!.Retention;
        var before = retention.LastCollected;

        // A round that is stopped between two ranges ends without an exception, so it must have reached this one.
        var round = cluster.Service<RangeMaintenance>(first).CollectGarbageAsync(stopping.Token);
        await cluster.UntilAsync(() => Task.FromResult(retention.LastCollected != before));
        await stopping.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => round.WaitAsync(Hanging.Limit, Token));
    }
}
