using GrainDb.Cluster.Tests.Eventual;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Replication;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Cluster.Tests.Recovery;

/// <summary>A node is killed, and then its journal is gone.</summary>
[OnlyInCi]
public sealed class LostJournalTests
{
    private const int JournalLost = 1060;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task The_other_replicas_restore_both_families()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: true
        );
        var carts = await WriteAsync(cluster);
        var range = await WatchedRange.FindAsync(cluster, "default");
        var partition = cluster.Service<CatalogCache>(0).Current!.FindActive("carts")!.Ranges[0];

        await LoseJournalAsync(cluster, 2);
        await carts.GetAsync(2, "k", EventualLevel.One);
        await cluster.UntilAgreedAsync("carts");
        await range.UntilWrittenAsync(0, "later", "v");
        await cluster.UntilAsync(() => Task.FromResult(range.IsSettled()));

        Assert.Single(cluster.Service<NodeStorage>(2).FindReplica(partition.Id)!.LaterActors!);
        Assert.Equal(["v"], await carts.ValuesAsync(2, "k", EventualLevel.All));
        Assert.True((await cluster.GetAsync(2, "default", "k")).Found);
    }

    [Fact]
    public async Task An_only_node_keeps_its_older_keys_and_only_strong_ranges_wait_for_the_operator()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1], new StorageOptions());
        var carts = await WriteAsync(cluster);
        cluster.Service<NodeStorage>(0).Journal.EndLap();

        await LoseJournalAsync(cluster, 0);
        var (recovery, request) = (cluster.Service<IRecovery>(0), new RecoveryRequest([], null));
        var preview = await recovery.PreviewAsync(request, Token);

        Assert.Contains(preview.Ranges, each => each.Range.Keyspace == "default");
        Assert.DoesNotContain(preview.Ranges, each => each.Range.Keyspace == "carts");

        // The read waits for the repair, which nobody has to ask for.
        Assert.Equal(["v"], await carts.ValuesAsync(0, "k"));

        var id = (await recovery.RecoverAsync(request, preview.Plan, Token)).Id;
        await cluster.UntilAsync(async () =>
            (await cluster.Service<IClusterTopology>(0).GetOperationAsync(id, Token))!.State == OperationState.Done
        );

        Assert.True((await cluster.GetAsync(0, "default", "k")).Found);
        Assert.Equal(["v"], await carts.ValuesAsync(0, "k"));
        Assert.Null((await cluster.PutAsync(0, "default", "k", "new")).Failure);
        Assert.Empty((await recovery.PreviewAsync(request, Token)).Ranges);
    }

    private static async Task<EventualClient> WriteAsync(GrainDbCluster cluster)
    {
        await cluster.UntilAsync(() =>
            Task.FromResult(cluster.Service<NodeStorage>(cluster.Nodes.Count - 1).Journal.IsOpen)
        );
        var carts = await cluster.CreateEventualAsync("carts", ConflictPolicy.Siblings, partitions: 1);
        Assert.Null((await carts.PutAsync(0, "k", "v", EventualLevel.All)).Failure);
        Assert.Null((await cluster.PutAsync(0, "default", "k", "v")).Failure);
        return carts;
    }

    private static async Task LoseJournalAsync(GrainDbCluster cluster, int node)
    {
        var journal = Path.Combine(cluster.Service<NodeOptions>(node).DataDirectory, Journal.FileName);
        await cluster.KillAsync(cluster.Nodes[node]);
        File.Delete(journal);
        await cluster.RestartAsync(node);
        Assert.True(cluster.HasLogged(node, JournalLost, "missing", "graindb recover"));
    }
}
