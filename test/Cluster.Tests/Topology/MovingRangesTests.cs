using System.Text;
using GrainDb.Cluster.Tests.Eventual;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Nodes;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Cluster.Tests.Topology;

/// <summary>Four nodes, of which one leaves, comes back, is lost, or gets another weight.</summary>
public sealed class MovingRangesTests : IAsyncLifetime
{
    private const int Keys = 40;
    private const int Last = 3;

    private readonly TestDirectory _directory = new();
    private readonly Network _network = new();
    private GrainDbCluster _cluster = null!;
    private EventualClient _eventual = null!;

    private static CancellationToken CancellationToken => TestContext.Current.CancellationToken;

    private IClusterTopology Topology => _cluster.Service<IClusterTopology>(0);

    public async ValueTask InitializeAsync()
    {
        _cluster = await GrainDbCluster.StartAsync(
            _directory,
            [1, 1, 1, 1],
            new StorageOptions(),
            _network,
            buriesFast: false,
            static (_, services) =>
                (services.Node.DeadNodeTimeout, services.Node.BalanceAfter) = (TimeSpan.FromSeconds(1), TimeSpan.Zero)
        );
        var wanted = new KeyspaceDescriptor
        {
            Name = "shop",
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = 6,
            ReplicationFactor = 3,
        };
        await _cluster.Keyspaces(0).CreateAsync(wanted, CancellationToken);
        _eventual = await _cluster.CreateEventualAsync("wide", ConflictPolicy.Siblings);
        await _cluster.UntilBalancedAsync(); // a write that meets a move may have an unknown outcome
        await _cluster.RefreshViewsAsync();
        for (var i = 0; i < Keys; i++)
        {
            Assert.Null((await _cluster.PutAsync(i % 4, "shop", $"k{i}", $"v{i}")).Failure);
            Assert.Null((await _eventual.PutAsync(i % 4, $"k{i}", $"v{i}")).Failure);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _network.Heal();
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [LongFact]
    public async Task A_node_that_is_drained_gives_everything_away_and_takes_its_share_again()
    {
        await DoneAsync(await Topology.DrainAsync("Silo_3", CancellationToken));
        Assert.Equal((0, NodeState.Draining), await HeldAsync());
        await AssertAllThereAsync(Last); // as a way in it still serves

        await DoneAsync(await Topology.ActivateAsync("Silo_3", CancellationToken));
        var (ranges, state) = await HeldAsync();
        Assert.True(ranges > 0 && state == NodeState.Active, $"{state} with {ranges} ranges");
        await AssertAllThereAsync(0);
    }

    [LongFact]
    public async Task A_lost_node_is_replaced_and_can_be_removed_while_it_is_down()
    {
        await _cluster.KillAsync(_cluster.Nodes[Last]);
        await _cluster.UntilAsync(async () => (await HeldAsync()).Ranges == 0);
        await AssertAllThereAsync(0);
        await _cluster.UntilAgreedAsync("wide");

        await DoneAsync(await Topology.DecommissionAsync("Silo_3", CancellationToken));
        Assert.DoesNotContain(await _cluster.View(0).GetNodesAsync(CancellationToken), node => node.Name == "Silo_3");
    }

    [LongFact]
    public async Task A_plan_is_carried_out_as_it_was_shown_or_not_at_all()
    {
        var wish = new RingPlanRequest([], [], new Dictionary<string, double> { ["Silo_3"] = 3 });
        RingPlanView plan = null!;
        await _cluster.UntilAsync(async () =>
            (plan = await _cluster.View(0).PlanAsync(wish, CancellationToken)).Moves.All(move => move.Bytes is not null)
        ); // late nodes tell no sizes
        var outdated = await _cluster.View(0).PlanAsync(wish, CancellationToken);
        Assert.NotEmpty(plan.Moves);
        Assert.Equal(
            (plan.Moves.Count, plan.Moves.Sum(move => move.Bytes!.Value)),
            (plan.Pairs.Sum(pair => pair.Ranges), plan.Pairs.Sum(pair => pair.Bytes))
        );
        Assert.InRange(plan.ForecastSeconds, 1, plan.Moves.Count);
        var done = await DoneAsync(await Topology.CommitPlanAsync(plan.Id, CancellationToken));
        Assert.Equal(plan.Moves.Select(move => move.Range).Distinct().Order(), done.Moves.Select(move => move.Range));
        // The same request again.
        Assert.Equal(done.Id, (await Topology.CommitPlanAsync(plan.Id, CancellationToken)).Id);

        var refused = await Assert.ThrowsAsync<GrainDbException>(() =>
            Topology.CommitPlanAsync(outdated.Id, CancellationToken)
        );
        Assert.Equal(ErrorCode.PlanOutdated, refused.Failure.Code);
        await AssertAllThereAsync(1);
    }

    [LongFact]
    public async Task The_last_three_nodes_cannot_leave()
    {
        await DoneAsync(await Topology.DecommissionAsync("Silo_3", CancellationToken));
        await _cluster.UntilAsync(() => Task.FromResult(_cluster.Service<IClusterTopology>(Last).IsRemoved));
        var refused = await Assert.ThrowsAsync<GrainDbException>(() =>
            Topology.DrainAsync("Silo_1", CancellationToken)
        );
        Assert.Equal(ErrorCode.WouldLoseReplicas, refused.Failure.Code);
        Assert.Contains("Silo_1", refused.Message, StringComparison.Ordinal);
    }

    private async Task<OperationView> DoneAsync(OperationView operation)
    {
        await _cluster.UntilAsync(async () =>
            (operation = (await Topology.GetOperationAsync(operation.Id, CancellationToken))!).State
            != OperationState.Running
        );
        Assert.Equal(OperationState.Done, operation.State);
        return operation;
    }

    /// <summary>What the last node holds.</summary>
    private async Task<(int Ranges, NodeState State)> HeldAsync()
    {
        var node = (await _cluster.View(0).GetNodesAsync(CancellationToken)).Single(node => node.Name == "Silo_3");
        return (node.Ranges, node.State);
    }

    private async Task AssertAllThereAsync(int node)
    {
        await _cluster.RefreshViewsAsync();
        for (var i = 0; i < Keys; i++)
        {
            Assert.Equal($"v{i}", Encoding.UTF8.GetString((await _cluster.GetAsync(node, "shop", $"k{i}")).Value.Span));
            Assert.Equal([$"v{i}"], await _eventual.ValuesAsync(node, $"k{i}"));
        }
    }
}
