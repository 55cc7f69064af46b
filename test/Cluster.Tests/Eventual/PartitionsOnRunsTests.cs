using GrainDb.Cluster.Tests.Backups;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Nodes;
using GrainDb.Cluster.Tests.Sagas;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Runs;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Cluster.Tests.Eventual;

/// <summary>Eventual partitions whose states are in runs move, and are saved and restored.</summary>
public sealed class PartitionsOnRunsTests
{
    private const int Keys = 64;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Values_and_deletions_outlast_a_drain_and_a_restore()
    {
        using var directory = new TestDirectory();
        using var backups = new TestDirectory();
        var storage = new StorageOptions { RunUse = RunUse.Always };
        var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1, 1],
            storage,
            new Network(),
            buriesFast: false
        );
        await using var nodes = new BackupCluster(cluster, new RecordedService(), backups.Path);
        var client = await cluster.CreateEventualAsync("carts", ConflictPolicy.Siblings, partitions: 8);
        for (var key = 0; key < Keys; key++)
            Assert.Null((await client.PutAsync(key % 4, $"k{key}", $"v{key}", EventualLevel.All)).Failure);
        await UntilFlushedAsync(cluster);
        for (var key = 0; key < Keys; key += 2)
            Assert.Null((await client.DeleteAsync(key % 4, $"k{key}", EventualLevel.All)).Failure);
        await UntilFlushedAsync(cluster);

        var topology = cluster.Service<IClusterTopology>(0);
        var drain = await topology.DrainAsync("Silo_1", Token);
        await cluster.UntilAsync(async () =>
            (await topology.GetOperationAsync(drain.Id, Token))!.State == OperationState.Done
        );
        await UntilFlushedAsync(cluster);
        await nodes.BackUpAsync(new BackupRequest("full"));
        await nodes.RestoreAsync(new("full", Keyspace: "carts", As: "again"));
        await cluster.RefreshViewsAsync();
        await UntilFlushedAsync(cluster);

        foreach (var reader in (EventualClient[])[client, new(cluster, "again")])
        {
            for (var key = 0; key < Keys; key++)
                Assert.Equal(
                    key % 2 == 0 ? [] : [$"v{key}"],
                    await reader.ValuesAsync(0, $"k{key}", EventualLevel.Quorum)
                );
        }
    }

    private static Task UntilFlushedAsync(GrainDbCluster cluster) =>
        cluster.UntilAsync(() =>
            Task.FromResult(
                Enumerable
                    .Range(0, 4)
                    .SelectMany(node => cluster.Service<EventualHost>(node).Open)
                    .All(slot => slot.Replica is not IRunOwner { TableBytes: > 0 })
            )
        );
}
