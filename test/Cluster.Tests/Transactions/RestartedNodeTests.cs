using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Transactions;

/// <summary>
/// What is said of transactions whose only node was restarted: each answer is certain, and comes without waiting for
/// the deadline.
/// </summary>
public sealed class RestartedNodeTests : IAsyncLifetime
{
    /// <summary>Time enough on any machine; nothing takes it.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly TestDirectory _directory = new();
    private GrainDbCluster _cluster = null!;
    private TransactionClient _client = null!;

    private ITransactionStore Transactions => _cluster.Transactions(0);

    public async ValueTask InitializeAsync()
    {
        _cluster = await GrainDbCluster.StartAsync(_directory, [1], new StorageOptions());
        _client = await TransactionClient.CreateAsync(_cluster, "restarted");
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [LongFact]
    public async Task Open_ones_are_over_and_committed_ones_are_committed()
    {
        var (open, left, used, done) = (
            await BeginAsync("a", "k"),
            await BeginAsync("b"),
            await BeginAsync("c"),
            await BeginAsync("d", "x")
        );
        var committed = await _client.CommitAsync(0, done);
        Assert.Null(committed.Failure);

        await _cluster.StopAsync(0);
        await _cluster.RestartAsync(0);

        AssertOver(
            (await Transactions.CommitAsync(open, apiKeyId: null, null, Patience, CancellationToken.None)).Failure
        );
        AssertOver(
            (await Transactions.CommitAsync(open, apiKeyId: null, null, Patience, CancellationToken.None)).Failure
        );
        Assert.Null(await Transactions.RollbackAsync(left, apiKeyId: null, Patience, CancellationToken.None));
        AssertOver(
            (
                await Transactions.ReadAsync(used, _client.Keyspace, "c"u8.ToArray(), Patience, CancellationToken.None)
            ).Failure
        );
        AssertOver(
            (
                await Transactions.ScanAsync(
                    used,
                    _client.Keyspace,
                    new ScanQuery(default, null, default, 10, Reverse: false, KeysOnly: false, null),
                    Patience,
                    CancellationToken.None
                )
            ).Failure
        );
        AssertOver(
            await Transactions.WriteAsync(
                used,
                _client.Keyspace,
                new KeyWrite("c"u8.ToArray(), WriteKind.Put, Encoding.UTF8.GetBytes("2"), "", default, null),
                Patience,
                CancellationToken.None
            )
        );
        AssertOver((await Transactions.KeepAliveAsync(used, Patience, CancellationToken.None)).Failure);

        var again = await Transactions.CommitAsync(done, apiKeyId: null, null, Patience, CancellationToken.None);
        Assert.Equal((null, committed.CommitTimestamp), (again.Failure, again.CommitTimestamp));
        var late = await Transactions.RollbackAsync(done, apiKeyId: null, Patience, CancellationToken.None);
        Assert.Equal(Outcome.Applied, late!.Outcome);
        Assert.Equal(
            [null, null, null, "1", "1"],
            await Task.WhenAll(new[] { "a", "b", "c", "d", "x" }.Select(key => _client.GetAsync(0, key)))
        );
    }

    private async Task<TransactionId> BeginAsync(params string[] keys)
    {
        var transaction = await _client.BeginAsync(0);
        foreach (var key in keys)
            await _client.WriteAsync(0, transaction, key, "1");
        return transaction;
    }

    private static void AssertOver(Failure? failure) =>
        Assert.Equal((ErrorCode.TransactionExpired, Outcome.NotApplied), (failure!.Code, failure.Outcome));
}
