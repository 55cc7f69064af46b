using GrainDb.Cluster.Tests.Faults;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Transactions;

/// <summary>Transactions that are called through another node than their own, while a node is silent.</summary>
[OnlyInCi]
public sealed class SilentCoordinatorTests : IAsyncLifetime
{
    private const int Transactions = 20;

    private readonly UnburiedCluster _nodes = new();
    private TransactionClient _client = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private GrainDbCluster Cluster => _nodes.Cluster;

    public async ValueTask InitializeAsync()
    {
        await _nodes.StartAsync(3);
        _client = await TransactionClient.CreateAsync(Cluster, "silent");
    }

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Transactions_of_a_node_that_answers_commit(bool isKilled)
    {
        var transactions = await Task.WhenAll(Enumerable.Range(0, Transactions).Select(_ => _client.BeginAsync(0)));

        _nodes.Silence(2, isKilled);

        await Cluster.UntilAsync(() => Task.FromResult(Cluster.Service<HealthMonitor>(1).View.IsAnySuspected));
        await Task.WhenAll(
            transactions.Select(
                async (transaction, index) =>
                {
                    await _client.WriteAsync(1, transaction, $"a{index}", "v");
                    await _client.WriteAsync(1, transaction, $"x{index}", "v");
                    Assert.Null((await _client.CommitAsync(1, transaction)).Failure);
                    Assert.Equal("v", await _client.GetAsync(0, $"x{index}"));
                }
            )
        );
    }

    [LongFact]
    public async Task Transactions_of_the_silent_node_are_given_up_for_good()
    {
        var (committed, rolledBack, done) = (
            await _client.BeginAsync(2),
            await _client.BeginAsync(2),
            await _client.BeginAsync(2)
        );
        await _client.WriteAsync(0, committed, "a", "v");
        await _client.WriteAsync(2, rolledBack, "k", "v");
        await _client.WriteAsync(2, done, "x", "v");
        var version = (await _client.CommitAsync(2, done)).CommitTimestamp;

        _nodes.Silence(2);

        Assert.Equal(ErrorCode.TransactionExpired, (await _client.CommitAsync(0, committed)).Failure?.Code);
        Assert.Null(
            await Cluster.Transactions(0).RollbackAsync(rolledBack, apiKeyId: null, GrainDbCluster.Timeout, Token)
        );
        Assert.Equal(version, (await _client.CommitAsync(0, done)).CommitTimestamp);

        _nodes.Network.Heal();
        await Cluster.UntilAsync(async () => (await Cluster.GetAsync(2, _client.Keyspace, "x")).Found);
        foreach (var transaction in new[] { committed, rolledBack })
            Assert.Equal(Outcome.NotApplied, (await _client.CommitAsync(2, transaction)).Failure?.Outcome);
        Assert.Equal(["x=v"], await _client.ScanAsync(0, await _client.BeginAsync(0)));
    }

    [Fact]
    public async Task A_commit_that_is_under_way_is_claimed_by_its_node()
    {
        var gate = Cluster.Service<GatedDecisions>(2);
        gate.KeepsDecisions = true;
        _ = _client.TransactAsync(
            2,
            new TransactRequest { Writes = [_client.Write("a", "v"), _client.Write("x", "v")] }
        );
        var transaction = await gate.Came.WaitAsync(Hanging.Limit, Token);

        Assert.True(
            await Cluster.Service<IGrainFactory>(0).GetGrain<INodeGrain>("Silo_2").CoordinatesAsync(transaction)
        );
    }

    /// <summary>The intent is reported with a timestamp of the future, so it never grows old.</summary>
    [LongFact]
    public async Task Recovery_aborts_a_young_intent_only_when_its_coordinator_is_silent()
    {
        var transaction = new TransactionId(Cluster.Service<HybridLogicalClock>(0).Now(), 1);
        var anchor = (await Cluster.Service<MetaRequests>(0).RefreshAsync(Token))
            .FindKeyspace(_client.Keyspace)!
            .Ranges[0]
            .Id;
        var asked = Cluster.Service<GatedDecisions>(0).Asked;
        Cluster.Service<RunningCommits>(2).Add(transaction);
        await ReportUntilAsync(() => asked.Count >= 2);
        Assert.False(asked.ElementAt(1).Aborts);

        _nodes.Silence(2);

        await ReportUntilAsync(() => asked.Any(request => request.Aborts));

        Task ReportUntilAsync(Func<bool> happened) =>
            Cluster.UntilAsync(() =>
            {
                Cluster
                    .Service<RecoveryReports>(0)
                    .Recover(
                        transaction,
                        [anchor],
                        TransactionDeadline.Of(transaction),
                        transaction.Began.Add(TimeSpan.FromHours(1))
                    );
                return Task.FromResult(happened());
            });
    }
}
