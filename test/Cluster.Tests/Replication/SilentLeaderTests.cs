using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Replication;

/// <summary>Requests that are on their way to a leader that falls silent go to its successor.</summary>
[OnlyInCi]
public sealed class SilentLeaderTests : IAsyncDisposable
{
    private static readonly WriteCondition Absent = new(ConditionKind.NotExists, default);

    private readonly UnburiedCluster _nodes = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private GrainDbCluster Cluster => _nodes.Cluster;

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [LongFact]
    public Task The_successor_of_a_killed_leader_answers_every_kind_of_request() =>
        Requests_of_every_kind_are_answered_by_the_successor_and_take_effect_once(isKilled: true);

    [Theory, InlineData(false)]
    public async Task Requests_of_every_kind_are_answered_by_the_successor_and_take_effect_once(bool isKilled)
    {
        await _nodes.StartAsync(nodes: 4);
        var range = await WatchedRange.CreateAsync(Cluster, "silent");
        var (leader, outsider) = (range.Order[0], Enumerable.Range(0, 4).Except(range.Order).Single());
        int[] others = [range.Order[1], range.Order[2], outsider];
        var transactions = new Dictionary<int, TransactionId>();
        foreach (var node in others)
        {
            await range.UntilWrittenAsync(node, $"old{node}", "v");
            transactions[node] = await BeginAsync(node);
            Assert.Null(
                await Cluster
                    .Transactions(node)
                    .WriteAsync(
                        transactions[node],
                        range.Keyspace,
                        Put($"committed{node}"),
                        GrainDbCluster.Timeout,
                        Token
                    )
            );
        }

        // One write is committed, and only its answer is lost.
        Task<WriteResult> unanswered;
        Task[] underWay;
        var committed = Timestamp.Zero;
        using (var held = await range.HoldLeaderAsync())
        {
            _nodes.Network.CutOneWay($"Silo_{leader}", $"Silo_{outsider}");
            unanswered = Cluster.PutAsync(outsider, range.Keyspace, "once", "v", Absent);
            await Cluster.UntilAsync(async () =>
                !(committed = (await Cluster.GetAsync(leader, range.Keyspace, "once")).Version).IsZero
            );
            Assert.False(unanswered.IsCompleted);

            _nodes.Silence(leader);
            underWay = [.. others.SelectMany(node => SendAll(node, range.Keyspace, transactions[node]))];
        }

        if (isKilled)
            Cluster.Crash(leader);
        var once = await unanswered;
        Assert.Equal((null, committed), (once.Failure, once.Version));
        await Task.WhenAll(underWay);

        // The silent node's part of the grain directory has about a quarter of all ids.
        await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => BeginAsync(outsider)));
        foreach (
            var key in others
                .SelectMany(node => new[] { $"put{node}", $"new{node}", $"count{node}", $"committed{node}" })
                .Append("once")
        )
            Assert.Single(
                (
                    await Cluster
                        .Keys(outsider)
                        .HistoryAsync(
                            range.Keyspace,
                            Encoding.UTF8.GetBytes(key),
                            HistoryQuery.First,
                            GrainDbCluster.Timeout,
                            Token
                        )
                ).Versions
            );
    }

    [LongFact]
    public async Task The_meta_range_is_read_and_written_at_its_next_leader()
    {
        await _nodes.StartAsync(nodes: 4);
        await Cluster.Service<MetaRequests>(0).RefreshAsync(Token);
        var range = new WatchedRange(Cluster, "", Cluster.Service<CatalogCache>(0).MetaRange);
        var (leader, follower, outsider) = (
            range.Order[0],
            range.Order[1],
            Enumerable.Range(0, 4).Except(range.Order).Single()
        );
        var based = await Cluster.Service<MetaRequests>(follower).RefreshAsync(Token);
        Task reading,
            writing;
        using (await range.HoldLeaderAsync())
        {
            _nodes.Silence(leader);
            reading = Cluster.Service<MetaRequests>(outsider).RefreshAsync(Token);
            writing = Cluster.Service<MetaRequests>(follower).TryChangeAsync(based, based.Catalog, [], Token);
        }

        await Task.WhenAll(reading, writing).WaitAsync(Hanging.Limit, Token);
        Assert.True((await Cluster.Service<MetaRequests>(outsider).RefreshAsync(Token)).Version > based.Version);
    }

    /// <summary>Its voters miss no leader, and the grain directory places the next one on the silent node.</summary>
    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_idle_range_whose_first_node_is_silent_gets_a_leader_and_transactions_begin(bool isKilled)
    {
        await _nodes.StartAsync(nodes: 3);
        var range = await WatchedRange.CreateAsync(Cluster, "idle");
        var (first, others) = (range.Order[0], range.Order[1..]);
        await Cluster.UntilAsync(async () =>
        {
            foreach (var node in range.Order)
                await range.ReleaseAsync(node);
            return Array.TrueForAll(others, node => !range.Host(node).FindOpen(range.Id)!.ExpectsLeader);
        });
        _nodes.Silence(first, isKilled);

        Assert.Null((await Cluster.PutAsync(others[1], range.Keyspace, "key", "v", Absent)).Failure);
        await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => BeginAsync(others[1])));
    }

    private static KeyWrite Put(string key) =>
        new(Encoding.UTF8.GetBytes(key), WriteKind.Put, "1"u8.ToArray(), "text/plain", default, null);

    private async Task<TransactionId> BeginAsync(int node)
    {
        var begun = await Cluster
            .Transactions(node)
            .BeginAsync(
                new TransactionOptions(null, false, default, TimeSpan.FromSeconds(60)),
                GrainDbCluster.Timeout,
                Token
            );
        Assert.Null(begun.Failure);
        return begun.Id;
    }

    /// <summary>Sends one request of each kind; each task checks its answer.</summary>
    private Task[] SendAll(int node, string keyspace, TransactionId transaction)
    {
        var (keys, transactions, timeout) = (Cluster.Keys(node), Cluster.Transactions(node), GrainDbCluster.Timeout);
        var delete = Put($"old{node}") with { Kind = WriteKind.Delete, Value = default };
        var count = new TransactRequest
        {
            Writes = [new TransactWrite(keyspace, Put($"count{node}") with { Value = default }, Increment: 1)],
        };
        return
        [
            CheckAsync(Cluster.PutAsync(node, keyspace, $"put{node}", "v"), put => Assert.Null(put.Failure)),
            CheckAsync(Cluster.PutAsync(node, keyspace, $"new{node}", "v", Absent), put => Assert.Null(put.Failure)),
            CheckAsync(Cluster.PutAsync(node, keyspace, "first", "v", Absent), put =>
                Assert.Equal(ErrorCode.VersionMismatch, put.Failure?.Code)
            ),
            CheckAsync(
                keys.WriteAsync(keyspace, delete, new WriteOptions(WriteLevel.Quorum, null), timeout, Token).AsTask(),
                done => Assert.Equal((null, true), (done.Failure, done.Existed))
            ),
            CheckAsync(Cluster.GetAsync(node, keyspace, "first"), read =>
                Assert.True(read.Found, read.Failure?.Detail)
            ),
            CheckAsync(
                keys.ScanAsync(
                        keyspace,
                        new ScanQuery(default, null, default, 10, false, false, null),
                        default,
                        timeout,
                        Token
                    )
                    .AsTask(),
                page => Assert.NotEmpty(page.Items)
            ),
            CheckAsync(transactions.TransactAsync(count, timeout, Token).AsTask(), done =>
                Assert.Equal([1], done.Increments)
            ),
            CheckAsync(transactions.CommitAsync(transaction, apiKeyId: null, null, timeout, Token), done =>
                Assert.Null(done.Failure)
            ),
        ];

        static async Task CheckAsync<T>(Task<T> request, Action<T> check) => check(await request);
    }
}
