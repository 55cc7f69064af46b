using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>A delete reads its key to tell whether it existed. An expiry after that read is no conflict.</summary>
public sealed class ReportedDeleteTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly TransactionCluster _cluster = new(seed: 1);
    private readonly CoordinatingNode _node;

    public ReportedDeleteTests() => _node = _cluster.NextNode();

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData("a")]
    [InlineData("a", "x")]
    public void A_transaction_commits_although_the_keys_that_it_deletes_have_expired(params string[] keys)
    {
        foreach (var key in keys)
            _cluster.Put("ordered", key, "1", TimeSpan.FromSeconds(1));
        var one = _node.Begin();
        foreach (var key in keys)
        {
            var delete = ObservedTransaction.Delete(key);
            Assert.True(
                _cluster.Run(_node, () => one.DeleteAsync("ordered", delete, Timeout, default).AsTask()).Existed
            );
        }

        _cluster.World.RunUntil(() => false, TimeSpan.FromSeconds(2));

        Assert.Null(
            _cluster.Run(_node, async () => await one.CommitAsync(idempotency: null, Timeout, default)).Failure
        );
    }

    [Fact]
    public void A_request_deletes_keys_of_which_one_expires_every_millisecond()
    {
        string[] keys = [.. Enumerable.Range(1, 400).Select(number => $"{(number % 2 == 0 ? 'a' : 'x')}{number}")];

        // One commit starts all times to live together. Single puts would take longer than their keys live.
        var puts = keys.Select(
            (key, i) => ObservedTransaction.Put(key, "1") with { TimeToLive = TimeSpan.FromMilliseconds(i + 1) }
        );
        Assert.True(Run(new() { Writes = [.. puts.Select(put => new TransactWrite("ordered", put, null))] }).Committed);
        var request = new TransactRequest
        {
            Writes = [.. keys.Select(key => new TransactWrite("ordered", ObservedTransaction.Delete(key), null))],
            ReportsExisted = true,
        };

        var commits = 0;
        _node.Reach.RefusalOfCommit = (_, _) =>
        {
            commits++;
            return null;
        };

        var result = Run(request);

        Assert.Null(result.Failure);
        Assert.True(result.Existed[^1], "it committed only when all keys had expired");
        Assert.Equal(1, commits);
    }

    private TransactResult Run(TransactRequest request) =>
        _cluster.Run(_node, () =>
            new OneRequestTransaction(_node.Context, request).RunAsync(Timeout, default).AsTask()
        );
}
