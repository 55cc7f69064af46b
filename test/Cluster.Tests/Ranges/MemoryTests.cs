using System.Text;
using GrainDb.Cluster.Tests.Eventual;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Replication;
using GrainDb.Engine.Maintenance;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.State;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Cluster.Tests.Ranges;

public sealed class MemoryTests
{
    private const int RanOutOfMemory = 1330;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Replicas_of_both_families_that_ran_out_of_memory_come_back_with_their_ids_and_keys()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1], new StorageOptions());
        var eventual = await cluster.CreateEventualAsync("carts", ConflictPolicy.Siblings, partitions: 1);
        Assert.Null((await eventual.PutAsync(0, "k", "v")).Failure);
        Assert.Null((await cluster.PutAsync(0, "default", "k", "v")).Failure);
        var (range, partition) = (RangeOf(cluster, "default"), RangeOf(cluster, "carts"));

        RunOutOfMemoryOnce(cluster, range.Id);
        var strongFailure = (await cluster.PutAsync(0, "default", "other", TestedCluster.LargeValue)).Failure;
        RunOutOfMemoryOnce(cluster, partition.Id);
        var eventualFailure = (await eventual.PutAsync(0, "other", TestedCluster.LargeValue)).Failure;

        Assert.True(strongFailure is null or { Code: ErrorCode.OutcomeUnknown }, $"{strongFailure}");
        Assert.Equal(ErrorCode.OutcomeUnknown, eventualFailure?.Code);
        await cluster.UntilAsync(async () =>
            (await cluster.GetAsync(0, "default", "k")).Found && (await eventual.GetAsync(0, "k")).Failure is null
        );
        Assert.Equal(["v"], await eventual.ValuesAsync(0, "k"));
        Assert.Equal(partition.Replicas[0].Id, cluster.Service<EventualHost>(0).IdOf(partition.Id));
        Assert.All([range, partition], each => Assert.True(cluster.HasLogged(0, RanOutOfMemory, $"range {each.Id}:")));
    }

    [LongFact]
    public async Task One_round_of_a_follower_collects_all_that_the_leader_has_freed()
    {
        const int Keys = 2_500;
        using var directory = new TestDirectory();
        var byHand = new StorageOptions { MaintenanceInterval = TimeSpan.FromDays(1) };
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], byHand);
        var range = await WatchedRange.FindAsync(cluster, "default");
        using var held = await range.HoldLeaderAsync();
        var (leader, follower) = (range.LeaderOn(range.Order[0])!, range.Order[1]);
        var writes = Enumerable
            .Range(0, Keys)
            .Select(key => new KeyWrite(Encoding.UTF8.GetBytes($"k{key}"), WriteKind.Put, default, "", default, null));
        var newest = Timestamp.Zero;
        for (var round = 0; round < 3; round++)
            newest = (await leader.WriteAsync(new RangeWrite([.. writes], leader.Descriptor.Generation))).Version;
        RangeReplicaFigures Figures() => range.Host(follower).FindOpen(range.Id)!.Replica.GetFigures();

        // An import sets the threshold at once. A leader with a predecessor would wait minutes before it raises it.
        Assert.Null(await leader.ImportAsync(new RangeImport(default, newest, leader.Descriptor.Generation)));
        await cluster.UntilAsync(() => Task.FromResult(Figures().GcThreshold == newest));

        await cluster.Service<RangeMaintenance>(follower).CollectGarbageAsync(Token);

        Assert.True(Figures().Keys >= Keys);
        Assert.Equal(Figures().Keys, Figures().Versions);
    }

    private static RangeDescriptor RangeOf(GrainDbCluster cluster, string keyspace) =>
        cluster.Service<CatalogCache>(0).Current!.FindKeyspace(keyspace)!.Ranges[0];

    private static void RunOutOfMemoryOnce(GrainDbCluster cluster, RangeId range)
    {
        var left = 1;
        GrainDbCluster.FilesOf(cluster.Nodes[0]).Disturbance = (path, _) =>
        {
            // Not the log's slot, which is also synced in the background.
            if (path.Contains($"/{range}/wal-", StringComparison.Ordinal) && Interlocked.Exchange(ref left, 0) == 1)
                throw new InsufficientMemoryException();
        };
    }
}
