using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Replication;

/// <summary>Keyspaces come and go without a node that is silent.</summary>
public sealed class SilentNodeKeyspaceTests : IAsyncDisposable
{
    private static readonly KeyspaceDescriptor Going = new()
    {
        Name = "going",
        Partitions = 3,
        Family = KeyspaceFamily.Eventual,
        Partitioning = KeyspacePartitioning.Hash,
    };

    private readonly UnburiedCluster _nodes = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private GrainDbCluster Cluster => _nodes.Cluster;

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Keyspaces_of_both_families_are_deleted(bool isKilled)
    {
        await _nodes.StartAsync(3);
        KeyspaceDescriptor[] keyspaces =
        [
            new() { Name = "strong" },
            new()
            {
                Name = "eventual",
                Partitions = 3,
                Family = KeyspaceFamily.Eventual,
                Partitioning = KeyspacePartitioning.Hash,
            },
        ];
        foreach (var keyspace in keyspaces)
            await Cluster.Keyspaces(0).CreateAsync(keyspace, Token);

        _nodes.Silence(2, isKilled);

        foreach (var keyspace in keyspaces)
            await Cluster.Keyspaces(0).DeleteAsync(keyspace.Name, Token);
        var view = await Cluster.Service<MetaRequests>(1).RefreshAsync(Token);
        Assert.All(keyspaces, keyspace => Assert.Null(view.FindKeyspace(keyspace.Name)));
    }

    /// <summary>
    /// The replicas are retired first, as by a node that was faster, so this node's closing cannot succeed.
    /// </summary>
    [LongFact]
    public async Task A_deletion_ends_when_another_node_has_closed_the_ranges()
    {
        await _nodes.StartAsync(3);
        await Cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "going" }, Token);
        var meta = Cluster.Service<MetaRequests>(1);
        var view = await meta.RefreshAsync(Token);
        var map = view.FindKeyspace("going")!;
        await ReplicasFrom(1).RetireAsync(view, map, Token);
        var deleting = Cluster.Keyspaces(0).DeleteAsync("going", Token);
        await Cluster.UntilAsync(() =>
            Task.FromResult(Cluster.Service<CatalogCache>(0).Current!.FindKeyspace("going")!.IsGoing)
        );

        await Cluster.UntilAsync(async () =>
            await meta.RefreshAsync(Token) is var now
            && await meta.TryChangeAsync(now, now.Catalog, [MetaChange.Put(map.Keyspace, KeyspaceState.Closed)], Token)
        );

        await deleting;
        Assert.Null((await meta.RefreshAsync(Token)).FindKeyspace("going"));
    }

    /// <summary>Otherwise it would go on acknowledging writes at level <c>one</c>.</summary>
    [LongFact]
    public async Task A_node_that_answers_and_failed_to_retire_its_replicas_is_asked_again()
    {
        var retirements = new FirstRetirementFails("Silo_2");
        await _nodes.StartAsync(3, services => services.AddSingleton<IIncomingGrainCallFilter>(retirements));
        await Cluster.Keyspaces(0).CreateAsync(Going, Token);

        await Cluster.Keyspaces(0).DeleteAsync("going", Token);

        Assert.True(retirements.Calls > 1);
    }

    [LongFact]
    public async Task The_failure_of_a_node_that_answers_does_not_wait_for_a_silent_one()
    {
        await _nodes.StartAsync(3, services =>
            services
                .AddSingleton<IIncomingGrainCallFilter>(new FirstRetirementFails("Silo_1"))
                .AddSingleton<IOutgoingGrainCallFilter>(new RetirementNeverEnds("Silo_2"))
        );
        await Cluster.Keyspaces(0).CreateAsync(Going, Token);
        var view = await Cluster.Service<MetaRequests>(0).RefreshAsync(Token);
        _nodes.Silence(2);

        var retiring = ReplicasFrom(0).RetireAsync(view, view.FindKeyspace("going")!, Token);

        await Task.WhenAny(retiring).WaitAsync(Hanging.Limit, Token);
        await Assert.ThrowsAsync<TimeoutException>(() => retiring);
    }

    /// <summary>The leader is silent for the deleting node only, and still reaches its followers.</summary>
    [LongFact]
    public async Task A_leader_that_was_not_retired_serves_nothing()
    {
        await _nodes.StartAsync(4);
        var range = await WatchedRange.CreateAsync(Cluster, "going");
        var (leader, outsider) = (range.Order[0], Enumerable.Range(0, 4).Except(range.Order).Single());
        await range.UntilWrittenAsync(leader, "key", "before");
        var view = await Cluster.Service<MetaRequests>(outsider).RefreshAsync(Token);
        _nodes.Network.Cut($"Silo_{leader}", $"Silo_{outsider}", CutKind.BlackHole);

        await ReplicasFrom(outsider).RetireAsync(view, view.FindKeyspace("going")!, Token);

        Assert.False(range.Leads(leader));
        var write = new KeyWrite("key"u8.ToArray(), WriteKind.Put, "after"u8.ToArray(), "", default, null);
        Assert.NotNull(
            (
                await Cluster
                    .Keys(leader)
                    .WriteAsync(
                        "going",
                        write,
                        new WriteOptions(WriteLevel.Quorum, null),
                        TimeSpan.FromSeconds(2),
                        Token
                    )
            ).Failure
        );
    }

    private sealed class FirstRetirementFails(string node) : IIncomingGrainCallFilter
    {
        private int _calls;

        public int Calls => Volatile.Read(ref _calls);

        public Task Invoke(IIncomingGrainCallContext context) =>
            context.MethodName == nameof(INodeGrain.RetireReplicasAsync)
            && context.TargetId.Key.ToString() == node
            && Interlocked.Increment(ref _calls) == 1
                ? throw new TimeoutException()
                : context.Invoke();
    }

    private sealed class RetirementNeverEnds(string node) : IOutgoingGrainCallFilter
    {
        public Task Invoke(IOutgoingGrainCallContext context) =>
            context.MethodName == nameof(INodeGrain.RetireReplicasAsync) && context.TargetId.Key.ToString() == node
                ? new TaskCompletionSource().Task
                : context.Invoke();
    }

    private KeyspaceReplicas ReplicasFrom(int node) => new(Cluster.Service<INodes>(node), TimeProvider.System);
}
