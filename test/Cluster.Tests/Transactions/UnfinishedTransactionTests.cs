using GrainDb.Cluster.Tests.Faults;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Transactions;

/// <summary>
/// Transactions that stay open or unresolved. Each test has its own three nodes, because it counts or changes what a
/// whole node has.
/// </summary>
public sealed class UnfinishedTransactionTests : IAsyncLifetime
{
    private readonly TestDirectory _directory = new();
    private GrainDbCluster _cluster = null!;
    private TransactionClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _cluster = await GrainDbCluster.StartAsync(
            _directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false
        );
        _client = await TransactionClient.CreateAsync(_cluster, "txn");
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [LongFact]
    public async Task A_node_takes_no_more_than_its_bound_of_open_transactions()
    {
        var open = _cluster.Service<Engine.Transactions.OpenTransactions>(0);
        for (var i = open.Count; i < TransactionLimits.MaxOpenPerNode - 1; i++)
            await _client.BeginAsync(0);
        var last = await _client.BeginAsync(0);
        var options = new TransactionOptions(
            IsolationLevel.Snapshot,
            ReadOnly: false,
            default,
            TransactionLimits.DefaultDuration
        );

        var refused = (
            await _cluster.Transactions(0).BeginAsync(options, GrainDbCluster.Timeout, CancellationToken.None)
        ).Failure!;
        Assert.Equal((ErrorCode.Overloaded, Outcome.NotApplied), (refused.Code, refused.Outcome));
        await _client.BeginAsync(1);
        Assert.Null(
            await _cluster
                .Transactions(0)
                .RollbackAsync(last, apiKeyId: null, GrainDbCluster.Timeout, CancellationToken.None)
        );
        await _client.BeginAsync(0);
    }

    [LongFact]
    public async Task A_transaction_that_is_forgotten_by_its_client_ends_by_itself()
    {
        var open = _cluster.Service<Engine.Transactions.OpenTransactions>(0);
        var brief = (
            await _cluster
                .Transactions(0)
                .BeginAsync(
                    new TransactionOptions(IsolationLevel.Snapshot, ReadOnly: false, default, TimeSpan.FromSeconds(1)),
                    GrainDbCluster.Timeout,
                    CancellationToken.None
                )
        ).Id;
        var idle = (
            await _cluster
                .Transactions(0)
                .BeginAsync(
                    new TransactionOptions(
                        IsolationLevel.Snapshot,
                        ReadOnly: false,
                        default,
                        TransactionLimits.MaxDuration
                    ),
                    GrainDbCluster.Timeout,
                    CancellationToken.None
                )
        ).Id;
        var kept = (
            await _cluster
                .Transactions(0)
                .BeginAsync(
                    new TransactionOptions(
                        IsolationLevel.Snapshot,
                        ReadOnly: false,
                        default,
                        TransactionLimits.MaxDuration
                    ),
                    GrainDbCluster.Timeout,
                    CancellationToken.None
                )
        ).Id;
        var refusal = await _cluster
            .Transactions(1)
            .WriteAsync(
                brief,
                "txn",
                _client.Write("brief", "never").Write,
                GrainDbCluster.Timeout,
                CancellationToken.None
            );
        // Its second may be over already.
        Assert.True(refusal is null or { Code: ErrorCode.TransactionExpired }, refusal?.Detail);
        await _client.WriteAsync(1, idle, "idle", "never");
        await _client.WriteAsync(1, kept, "kept", "1");

        // Nobody asks anything of the two; to look is not to use.
        await _cluster.UntilAsync(async () =>
        {
            Assert.Null(
                (
                    await _cluster.Transactions(2).KeepAliveAsync(kept, GrainDbCluster.Timeout, CancellationToken.None)
                ).Failure
            );
            return (await _client.FindAsync(1, brief))!.Status == TransactionStatus.Aborted
                && (await _client.FindAsync(1, idle))!.Status == TransactionStatus.Aborted;
        });
        Assert.Equal(1, open.Count);
        Assert.Contains("1 s", (await _client.KnownAsync(1, brief)).Reason, StringComparison.Ordinal);
        Assert.Contains("idle", (await _client.KnownAsync(1, idle)).Reason, StringComparison.Ordinal);
        Assert.Equal(ErrorCode.TransactionExpired, (await _client.CommitAsync(2, idle)).Failure!.Code);
        Assert.Null((await _client.CommitAsync(2, kept)).Failure);
        Assert.Null(await _client.GetAsync(0, "idle"));
    }

    [LongFact]
    public async Task A_write_outside_of_transactions_waits_for_one_that_is_undecided_and_then_counts()
    {
        var gate = _cluster.Service<GatedDecisions>(0);
        gate.KeepsResolutions = true;
        var transaction = await _client.BeginAsync(0);
        await _client.WriteAsync(0, transaction, "a", "transaction");
        await _client.WriteAsync(0, transaction, "x", "transaction");
        var committed = await _client.CommitAsync(0, transaction);
        Assert.Null(committed.Failure);
        await gate.Came.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);
        // Recovery goes through the gate too, if this node leads the range with the intent.
        gate.KeepsResolutions = false;

        // Nobody was told of the decision: whoever comes finds it.
        var written = await _cluster.PutAsync(1, "txn", "a", "later");

        Assert.Null(written.Failure);
        Assert.True(written.Version > committed.CommitTimestamp);
        Assert.Equal("transaction", await _client.GetAsync(2, "a", committed.CommitTimestamp));
        Assert.Equal("later", await _client.GetAsync(2, "a"));
    }
}
