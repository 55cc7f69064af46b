using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Grains.Node;
using GrainDb.Grains.Nodes;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Meta;

/// <summary>A keyspace whose creation or deletion was begun by a node that is gone.</summary>
public sealed class HalfMadeKeyspaceTests
{
    private static readonly KeyspaceDescriptor Half = new() { Name = "half", ReplicationFactor = 2 };

    [LongFact]
    public async Task It_is_finished_also_while_the_first_bootstrap_node_is_down()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], new StorageOptions());
        await cluster.StopAsync(0);

        await BeginAsync(cluster.Service<MetaRequests>(1));
        await cluster.UntilAsync(async () =>
            (await cluster.Keyspaces(2).GetAsync("half", TestContext.Current.CancellationToken)) is not null
        );
        Assert.Null((await cluster.PutAsync(1, "half", "k", "v")).Failure);

        await BeginDeletingAsync(cluster.Service<MetaRequests>(1), "half");
        await cluster.UntilAsync(async () =>
            (await cluster.Service<MetaRequests>(2).RefreshAsync(TestContext.Current.CancellationToken)).FindKeyspace(
                "half"
            )
                is null
        );
    }

    [LongTheory]
    [InlineData("half")]
    [InlineData("default")]
    public async Task A_node_that_starts_is_ready_before_it_finishes_one(string name)
    {
        var retirements = new Retirements();
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (_, services) => services.AddSingleton<IIncomingGrainCallFilter>(retirements)
        );
        await cluster
            .Keyspaces(0)
            .CreateAsync(new KeyspaceDescriptor { Name = "half" }, TestContext.Current.CancellationToken);
        await BeginDeletingAsync(cluster.Service<MetaRequests>(0), name);
        await cluster.StopAsync(0);

        retirements.Succeed = true;
        await cluster.StartAgainAsync(0);

        Assert.True(await retirements.WasReady.Task.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken));
    }

    /// <summary>The first step of a creation, and no other.</summary>
    private static async Task BeginAsync(MetaRequests meta)
    {
        while (true)
        {
            var snapshot = await meta.RefreshAsync(TestContext.Current.CancellationToken);
            var range = new RangeId(snapshot.Catalog.NextRangeId);
            var replicas = new[]
            {
                new ReplicaDescriptor("Silo_1", Guid.NewGuid()),
                new ReplicaDescriptor("Silo_2", Guid.NewGuid()),
            };
            if (
                await meta.TryChangeAsync(
                    snapshot,
                    snapshot.Catalog with
                    {
                        NextRangeId = range.Value + 1,
                    },
                    [
                        MetaChange.Put(Half, KeyspaceState.Creating),
                        MetaChange.Put(
                            MetaRows.RangeKey(range),
                            new RangeDescriptor(range, "half", [], null, Generation: 1, replicas)
                        ),
                    ],
                    TestContext.Current.CancellationToken
                )
            )
                return;
        }
    }

    /// <summary>The first step of a deletion.</summary>
    private static async Task BeginDeletingAsync(MetaRequests meta, string name)
    {
        while (true)
        {
            var snapshot = await meta.RefreshAsync(TestContext.Current.CancellationToken);
            if (
                await meta.TryChangeAsync(
                    snapshot,
                    snapshot.Catalog,
                    [MetaChange.Put(snapshot.FindKeyspace(name)!.Keyspace, KeyspaceState.Deleting)],
                    TestContext.Current.CancellationToken
                )
            )
                return;
        }
    }

    /// <summary>
    /// Fails the last step of a deletion until it may succeed, and then tells whether the node was ready at that step.
    /// </summary>
    private sealed class Retirements : IIncomingGrainCallFilter
    {
        public bool Succeed { get; set; }

        public TaskCompletionSource<bool> WasReady { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Invoke(IIncomingGrainCallContext context)
        {
            if (context.MethodName != nameof(INodeGrain.RetireReplicasAsync))
                return context.Invoke();
            if (!Succeed)
                throw new TimeoutException();
            WasReady.TrySetResult(
                context.TargetContext.ActivationServices.GetRequiredService<DatabaseMembership>().FirstReady.IsCompleted
            );
            return context.Invoke();
        }
    }
}
