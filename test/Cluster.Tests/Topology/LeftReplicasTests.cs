using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Cluster.Tests.Topology;

public sealed class LeftReplicasTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>
    /// If all voters of a range are replaced, the old ones can promise each other an epoch before they learn that they
    /// have left.
    /// </summary>
    [LongFact]
    public async Task A_replica_that_left_is_deleted_although_it_promised_a_higher_epoch_than_the_leader_has()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1, 1], new StorageOptions());
        var (meta, grains) = (cluster.Service<MetaRequests>(0), cluster.Service<IGrainFactory>(0));
        var snapshot = await meta.RefreshAsync(Token);
        var range = snapshot.FindKeyspace(SystemKeyspaces.Default)!.Ranges[0];
        var node = snapshot.Nodes.First(row => range.On(row.Name) is null);
        var left = new ReplicaDescriptor(node.Name, Guid.NewGuid());
        Assert.Null(
            await grains
                .GetGrain<INodeGrain>(node.Name)
                .CreateReplicasAsync(
                    new ReplicaCreation(
                        node.Incarnation,
                        [new PlannedReplica(range.Id, left.Id, RangeConfiguration.Unknown)]
                    )
                )
        );
        var request = new PromiseRequest
        {
            Replica = left.Id,
            Epoch = new Epoch(3),
            Candidate = new Candidate(node.Name, Guid.NewGuid()),
        };
        Assert.Equal(
            PromiseOutcome.Granted,
            (
                await grains
                    .GetGrain<IReplicaGrain>(new ReplicaKey(range.Id, node.Name).ToString())
                    .PromiseAsync(request)
            ).Outcome
        );

        var move = MetaChange.Put(
            MetaRows.MoveKey(range.Id),
            new MoveRow(range.Id, Operation: "", [.. range.Nodes]) { IsReached = true, Leaving = [left] }
        );
        while (!await meta.TryChangeAsync(snapshot, snapshot.Catalog, [move], Token))
            snapshot = await meta.RefreshAsync(Token);

        await cluster.UntilAsync(async () => (await meta.RefreshAsync(Token)).FindMove(range.Id) is null);
        Assert.DoesNotContain((await grains.GetGrain<INodeGrain>(node.Name).ReportAsync()).Replicas, replica =>
            replica.Range == range.Id
        );
    }
}
