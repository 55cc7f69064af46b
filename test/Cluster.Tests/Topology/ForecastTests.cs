using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Cluster.Tests.Topology;

/// <summary>What the cluster says about the sizes of ranges, against what it then copies.</summary>
public sealed class ForecastTests
{
    private const int Keys = 300;

    private static CancellationToken CancellationToken => TestContext.Current.CancellationToken;

    /// <summary>The values are small, so that a record is several times as large as its key and value.</summary>
    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task New_replicas_get_the_bytes_of_the_forecast(bool isIdle)
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            static (_, services) => services.Node.BalanceAfter = TimeSpan.Zero
        );
        await cluster.UntilBalancedAsync();
        await cluster
            .Keyspaces(0)
            .CreateAsync(new KeyspaceDescriptor { Name = "shop", ReplicationFactor = 1 }, CancellationToken);
        for (var i = 0; i < Keys; i++)
            Assert.Null((await cluster.PutAsync(0, "shop", $"k{i}", "v")).Failure);
        var few = Assert
            .Single(
                await cluster.View(0).GetRangesAsync(keyspace: null, unhealthyOnly: false, CancellationToken),
                range => range.HasFewReplicas
            )
            .Descriptor;

        // A node that does not report in time shows no sizes.
        await cluster.UntilAsync(async () =>
            (await cluster.View(0).GetRingAsync(CancellationToken))
                .Regions.Single()
                .Nodes.Where(node => node.Holds is { Keys: >= Keys, KeysShare: > 0.5 })
                .Select(node => node.Name)
                .SequenceEqual(few.Nodes, StringComparer.Ordinal)
        );
        var home = cluster.Nodes.ToList().FindIndex(node => few.On(node.Name) is not null);
        var logged = cluster.Service<LocalRanges>(home).Find(few.Id)!.Replica.Log.BytesToCopy;
        // As a crash and its replay would leave the files.
        cluster.Service<NodeStorage>(home).Journal.EndLap();
        Assert.InRange(cluster.Service<NodeStorage>(home).EstimateBytes(few.Id), logged * 0.9, logged * 1.1);
        if (isIdle)
            await cluster.Service<ReplicaHost>(home).UnloadAsync(few.Id, CancellationToken);

        await cluster
            .Keyspaces(0)
            .UpdateAsync(
                "shop",
                new KeyspacePatch(null, null) { ReplicationFactor = 3 },
                idempotency: null,
                CancellationToken
            );

        OperationView? done = null;
        await cluster.UntilAsync(async () =>
            (
                done = (
                    await cluster.Service<IClusterTopology>(0).GetOperationsAsync(CancellationToken)
                ).FirstOrDefault(operation =>
                    operation is { Kind: OperationKind.Replication, State: OperationState.Done }
                )
            )
                is not null
        );
        Assert.InRange(done!.MovedBytes, Math.Max(Keys, done.ForecastBytes * 0.9), done.ForecastBytes * 1.1);
    }
}
