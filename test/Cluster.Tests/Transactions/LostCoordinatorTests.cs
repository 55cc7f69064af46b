using System.Text;
using GrainDb.Cluster.Tests.Faults;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Replicas;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Transactions;

/// <summary>The coordinator's node is killed in the middle of a commit.</summary>
public sealed class LostCoordinatorTests : IAsyncLifetime
{
    private static readonly string[] Keys = ["a", "k", "x"];

    private readonly TestDirectory _directory = new();
    private readonly Network _network = new();
    private GrainDbCluster _cluster = null!;
    private TransactionClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _cluster = await GrainDbCluster.StartAsync(
            _directory,
            [1, 1, 1],
            new StorageOptions(),
            _network,
            buriesFast: true
        );
        _client = await TransactionClient.CreateAsync(_cluster, "lost");
        foreach (var key in Keys)
            await _client.PutAsync(0, key, "before");
    }

    public async ValueTask DisposeAsync()
    {
        _network.Heal();
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [LongFact]
    public async Task Between_prepare_and_decision_nothing_comes_of_its_transaction()
    {
        var gate = _cluster.Service<GatedDecisions>(2);
        gate.KeepsDecisions = true;
        var transaction = await CommitHalfAsync(gate);

        await AssertSeenAsync("before");
        await AssertFoundAsync(transaction, TransactionStatus.Aborted);
        await AssertNoIntentsAsync();
    }

    [Fact]
    public async Task Between_decision_and_resolution_all_of_its_transaction_is_there()
    {
        var gate = _cluster.Service<GatedDecisions>(2);
        gate.KeepsResolutions = true;
        var transaction = await CommitHalfAsync(gate);

        await AssertSeenAsync("after");
        await AssertFoundAsync(transaction, TransactionStatus.Committed);
        await AssertNoIntentsAsync();
    }

    [LongFact]
    public async Task An_open_transaction_is_gone_with_its_node_and_had_no_effect()
    {
        var transaction = await _client.BeginAsync(2);
        await _client.WriteAsync(2, transaction, "a", "after");

        _cluster.Crash(2);

        // The node is declared dead after a while; then the answer is certain, long before the deadline.
        var answer = await _cluster
            .Transactions(0)
            .CommitAsync(transaction, apiKeyId: null, null, TimeSpan.FromSeconds(60), CancellationToken.None);
        Assert.Equal(
            (ErrorCode.TransactionExpired, Outcome.NotApplied),
            (answer.Failure!.Code, answer.Failure.Outcome)
        );
        Assert.Equal("before", await ReadAsync(0, "a"));
        await _cluster.UntilAsync(async () =>
            (await _client.FindAsync(1, transaction))!.Status == TransactionStatus.Aborted
        );
        Assert.Equal(TransactionStatus.Aborted, (await _client.KnownAsync(0, transaction)).Status);
    }

    /// <summary>Node 2 commits up to its closed gate, and is killed there.</summary>
    private async Task<TransactionId> CommitHalfAsync(GatedDecisions gate)
    {
        var transaction = await _client.BeginAsync(2);
        foreach (var key in Keys)
            await _client.WriteAsync(2, transaction, key, "after");
        _ = _client.CommitAsync(2, transaction);
        Assert.Equal(transaction, await gate.Came.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken));
        _cluster.Crash(2);
        return transaction;
    }

    /// <summary>
    /// Readers through the other nodes see one state of all keys. How soon, the model of the engine's tests says.
    /// </summary>
    private async Task AssertSeenAsync(string expected)
    {
        var values = await Task.WhenAll(Keys.SelectMany(key => new[] { ReadAsync(0, key), ReadAsync(1, key) }));
        Assert.All(values, value => Assert.Equal(expected, value));
        Assert.Equal(Keys.Select(key => $"{key}={expected}"), await _client.ScanAsync(0, await _client.BeginAsync(0)));
    }

    /// <summary>One read, with time for the node's burial, an election and the recovery of the transaction.</summary>
    private async Task<string> ReadAsync(int node, string key)
    {
        var read = await _cluster
            .Keys(node)
            .ReadAsync(
                _client.Keyspace,
                Encoding.UTF8.GetBytes(key),
                default,
                default,
                Hanging.Limit,
                TestContext.Current.CancellationToken
            );
        Assert.Null(read.Failure);
        return Encoding.UTF8.GetString(read.Value.Span);
    }

    private async Task AssertFoundAsync(TransactionId transaction, TransactionStatus status)
    {
        for (var node = 0; node < 2; node++)
        {
            var view = await _client.KnownAsync(node, transaction);
            Assert.Equal(status, view.Status);
        }

        var again = await _client.CommitAsync(1, transaction);
        Assert.Equal(status == TransactionStatus.Committed, again.Failure is null);
    }

    private Task AssertNoIntentsAsync() =>
        _cluster.UntilAsync(() =>
            Task.FromResult(
                Enumerable
                    .Range(0, 2)
                    .All(node => _cluster.Service<LocalRanges>(node).All.All(leader => leader.Decisions.Undecided == 0))
            )
        );
}
