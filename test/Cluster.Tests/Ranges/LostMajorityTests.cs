using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Cluster.Tests.Ranges;

/// <summary>What waits for a range without a majority says so, and nothing hides what is left of it.</summary>
public sealed class LostMajorityTests
{
    private static readonly RangeDescriptor Range = new(new(5), "shop", [], null, 1, FakeRanges.On("a", "b", "c"));

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void The_explanation_names_each_lost_voter()
    {
        var explanation = LostMajority.Explain(Range, snapshot: null, node => node switch
            {
                "a" => Has(node, ReplicaState.Idle),
                "b" => Has("x", ReplicaState.Member),
                _ => NodeFacts.Down,
            });

        Assert.StartsWith(
            "range 5 of keyspace 'shop' has 1 of its 3 voters, and needs 2: "
                + $"node b runs without its replica {Range.Replicas[1].Id}, node c is down. Start those nodes",
            explanation,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(ReplicaState.Broken, true)]
    [InlineData(ReplicaState.Recovering, true)]
    [InlineData(ReplicaState.ReadOnly, false)]
    [InlineData(ReplicaState.Idle, false)]
    public void Beside_a_node_that_is_down_the_state_of_a_second_voter_decides(ReplicaState state, bool isLost)
    {
        var explanation = LostMajority.Explain(Range, snapshot: null, node => node switch
            {
                "a" => new NodeFacts(null, null),
                "b" => Has(node, state),
                _ => NodeFacts.Down,
            });

        Assert.Equal(isLost, explanation is not null);
    }

    [LongFact]
    public async Task After_the_loss_of_one_disk_of_two_all_say_what_they_wait_for_until_it_is_back()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false
        );
        await cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "pair", ReplicationFactor = 2 }, Token);
        var range = (await cluster.Service<MetaRequests>(0).RefreshAsync(Token)).FindKeyspace("pair")!.Ranges[0];
        var (kept, lost) = (range.Replicas[0].Node[^1] - '0', range.Replicas[1].Node[^1] - '0');
        Assert.Null((await cluster.PutAsync(kept, "pair", "k", "v")).Failure);
        var (data, aside) = (Path.Combine(directory.Path, $"Silo_{lost}"), Path.Combine(directory.Path, "aside"));
        await cluster.StopAsync(lost);
        Directory.Move(data, aside);
        await cluster.RestartAsync(lost);
        var named = $"node Silo_{lost} runs without its replica {range.Replicas[1].Id}";
        var catalog = cluster.Keyspaces(kept);

        await cluster.UntilAsync(async () => !(await ReadAsync(ReadLevel.Linearizable)).Found); // the lease ends
        var read = await ReadAsync(ReadLevel.Linearizable);
        Assert.Equal(ErrorCode.Unavailable, read.Failure?.Code);
        Assert.Contains(named, read.Failure!.Detail, StringComparison.Ordinal);
        await FailsAsync(Outcome.NotApplied, () => catalog.DeleteAsync("pair", Token));
        await FailsAsync(Outcome.NotApplied, () => cluster.View(kept).SplitAsync(range.Id, "k"u8.ToArray(), Token));
        Assert.True((await ReadAsync(ReadLevel.Eventual)).Found);

        var topology = cluster.Service<IClusterTopology>(kept);
        await catalog.UpdateAsync("pair", new KeyspacePatch(Retention: null) { ReplicationFactor = 1 }, Token);
        var weight = await topology.SetWeightAsync($"Silo_{kept}", 1, Token); // instead of the balancer
        var waiting = await topology.GetOperationAsync(weight.Id, Token);
        Assert.Contains(named, waiting!.WaitingFor, StringComparison.Ordinal);
        Assert.Equal(OperationState.Cancelled, (await topology.CancelAsync(weight.Id, Token))!.State);

        // As if the majority had been lost just after the look.
        var meta = cluster.Service<MetaRequests>(kept);
        await cluster.UntilAsync(async () =>
            await meta.RefreshAsync(Token) is var now
            && await meta.TryChangeAsync(
                now,
                now.Catalog,
                [MetaChange.Put(now.FindKeyspace("pair")!.Keyspace, KeyspaceState.Deleting)],
                Token
            )
        );
        await FailsAsync(Outcome.Unknown, () => catalog.DeleteAsync("pair", Token));
        await FailsAsync(Outcome.NotApplied, () =>
            catalog.CreateAsync(new KeyspaceDescriptor { Name = "pair" }, Token)
        );

        await cluster.StopAsync(lost);
        Directory.Delete(data, recursive: true);
        Directory.Move(aside, data);
        await cluster.RestartAsync(lost);
        await cluster.UntilAsync(async () => (await meta.RefreshAsync(Token)).FindKeyspace("pair") is null);

        async Task<ReadResult> ReadAsync(ReadLevel level) =>
            await cluster
                .Keys(kept)
                .ReadAsync(
                    "pair",
                    "k"u8.ToArray(),
                    default,
                    new ReadConsistency(level, default, default, false),
                    TimeSpan.FromSeconds(5),
                    Token
                );

        async Task FailsAsync(Outcome outcome, Func<Task> request)
        {
            var failure = (await Assert.ThrowsAsync<GrainDbException>(request)).Failure;
            Assert.Equal(outcome, failure.Outcome);
            Assert.Contains(named, failure.Detail, StringComparison.Ordinal);
        }
    }

    private static NodeFacts Has(string node, ReplicaState state) =>
        new(
            null,
            new Dictionary<RangeId, ReplicaReport>
            {
                [Range.Id] = new()
                {
                    Range = Range.Id,
                    Replica = FakeRanges.On(node)[0].Id,
                    State = state,
                },
            }
        );
}
