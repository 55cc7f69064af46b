using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Transactions;

/// <summary>Three nodes that tests share.</summary>
public sealed class TransactionNodes : IAsyncLifetime
{
    private readonly TestDirectory _directory = new();
    private int _keyspaces;

    internal GrainDbCluster Cluster { get; private set; } = null!;

    public async ValueTask InitializeAsync() =>
        Cluster = await GrainDbCluster.StartAsync(
            _directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false
        );

    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        _directory.Dispose();
    }

    internal Task<TransactionClient> NewClientAsync() =>
        TransactionClient.CreateAsync(Cluster, $"txn{Interlocked.Increment(ref _keyspaces)}");
}

/// <summary>Transactions on three nodes that are all there. Each test has its own keyspace.</summary>
public sealed class TransactionTests(TransactionNodes nodes) : IClassFixture<TransactionNodes>, IAsyncLifetime
{
    private readonly TransactionNodes _nodes = nodes;
    private readonly GrainDbCluster _cluster = nodes.Cluster;
    private TransactionClient _client = null!;

    public async ValueTask InitializeAsync() => _client = await _nodes.NewClientAsync();

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact]
    public async Task The_grain_of_a_transaction_leads_to_it_from_every_node()
    {
        var id = await _client.BeginAsync(0);
        var put = _client.Write("k", "1").Write;

        Assert.Null(await GrainAt(1).WriteAsync(_client.Keyspace, put, GrainDbCluster.Timeout));
        Assert.Null((await GrainAt(2).CommitAsync(null, GrainDbCluster.Timeout)).Failure);

        Assert.Equal("1", await _client.GetAsync(0, "k"));

        ITransactionGrain GrainAt(int node) =>
            _cluster.Service<IGrainFactory>(node).GetGrain<ITransactionGrain>(id.ToString());
    }

    [Fact]
    public async Task A_commit_over_three_ranges_is_seen_whole_by_every_node_at_one_version()
    {
        var transaction = await _client.BeginAsync(0);
        foreach (var key in new[] { "a", "k", "x" })
            await _client.WriteAsync(key == "k" ? 1 : 0, transaction, key, "1");
        Assert.Equal("1", await _client.ReadAsync(2, transaction, "k"));
        Assert.Null(await _client.GetAsync(1, "k"));

        var committed = await _client.CommitAsync(2, transaction);

        Assert.Null(committed.Failure);
        for (var node = 0; node < 3; node++)
        {
            foreach (var key in new[] { "a", "k", "x" })
                Assert.Equal(committed.CommitTimestamp, (await _cluster.GetAsync(node, _client.Keyspace, key)).Version);
            Assert.Equal(["a=1", "k=1", "x=1"], await _client.ScanAsync(node, await _client.BeginAsync(node)));
            var view = await _client.KnownAsync(node, transaction);
            Assert.Equal((TransactionStatus.Committed, committed.CommitTimestamp), (view.Status, view.CommitTimestamp));
        }

        Assert.Equal(committed, await _client.CommitAsync(1, transaction));
    }

    [LongFact]
    public async Task A_client_that_is_alone_finds_each_commit_in_the_histories_and_never_conflicts()
    {
        string[] keys = ["a", "k", "x"];
        for (var round = 0; round < 10; round++)
        {
            await CommitAsync();
            var version = await CommitAsync();
            var histories = await Task.WhenAll(keys.Select(key => HistoryAsync(key).AsTask()));
            Assert.All(histories, history => Assert.Equal(version, history.Versions[0].Version));
        }

        ValueTask<HistoryResult> HistoryAsync(string key) =>
            _cluster
                .Service<IKeyValueStore>(0)
                .HistoryAsync(
                    _client.Keyspace,
                    Encoding.UTF8.GetBytes(key),
                    HistoryQuery.First,
                    GrainDbCluster.Timeout,
                    default
                );

        async Task<Timestamp> CommitAsync()
        {
            var transaction = await _client.BeginAsync(0);
            foreach (var key in keys)
                await _client.WriteAsync(0, transaction, key, "1");
            var committed = await _client.CommitAsync(0, transaction);
            Assert.Null(committed.Failure);
            return committed.CommitTimestamp;
        }
    }

    [Fact]
    public async Task A_transaction_begins_above_what_its_session_has_seen()
    {
        var clock = _cluster.Service<Engine.Time.HybridLogicalClock>(0);
        var seen = clock.Now().Add(clock.MaxOffset / 4);
        var options = new TransactionOptions(null, ReadOnly: false, default, TransactionLimits.DefaultDuration)
        {
            Seen = seen,
        };

        var begun = await _cluster.Transactions(0).BeginAsync(options, GrainDbCluster.Timeout, CancellationToken.None);

        Assert.True(begun.Id.Began > seen);
    }

    [Fact]
    public async Task A_session_token_that_the_clock_refuses_begins_no_transaction()
    {
        var options = new TransactionOptions(null, ReadOnly: false, default, TransactionLimits.DefaultDuration)
        {
            Seen = _cluster.Service<Engine.Time.HybridLogicalClock>(0).Now().Add(TimeSpan.FromHours(1)),
        };

        var begun = await _cluster.Transactions(0).BeginAsync(options, GrainDbCluster.Timeout, CancellationToken.None);

        Assert.Equal((ErrorCode.InvalidRequest, Outcome.NotApplied), (begun.Failure?.Code, begun.Failure?.Outcome));
    }

    /// <summary>An unanswered write of an article names such a transaction, and its client asks for it.</summary>
    [Fact]
    public async Task A_transaction_of_the_database_itself_has_a_signed_id()
    {
        var request = new TransactRequest { Writes = [_client.Increment("n", 1)] };

        var result = await _cluster
            .Service<SystemTransactions>(0)
            .TransactAsync(request, GrainDbCluster.Timeout, CancellationToken.None);

        Assert.Null(result.Failure);
        var snapshot = _cluster.Service<CatalogCache>(0).Current!;
        var names = snapshot.Nodes.Select(node => node.Name);
        Assert.True(
            TransactionOwner.IsSigned(
                result.Transaction,
                snapshot.Catalog.DatabaseId,
                names,
                [TransactionOwner.Internal]
            )
        );
    }

    [Fact]
    public async Task Of_two_that_read_the_same_balance_the_second_conflicts_and_every_snapshot_stays_what_it_was()
    {
        await _client.PutAsync(0, "balance", "100");
        var (first, second, reader) = (
            await _client.BeginAsync(0),
            await _client.BeginAsync(1),
            await _client.BeginAsync(2, readOnly: true)
        );
        Assert.Equal("100", await _client.ReadAsync(0, first, "balance"));
        Assert.Equal("100", await _client.ReadAsync(1, second, "balance"));
        Assert.Equal("100", await _client.ReadAsync(2, reader, "balance"));
        await _client.WriteAsync(0, first, "balance", "150");
        await _client.WriteAsync(1, second, "balance", "200");

        var committed = await _client.CommitAsync(0, first);
        var refused = await _client.CommitAsync(1, second);

        Assert.Null(committed.Failure);
        Assert.Equal(
            (ErrorCode.TransactionConflict, Outcome.NotApplied),
            (refused.Failure!.Code, refused.Failure.Outcome)
        );
        var key = Assert.Single(refused.Failure.Keys);
        Assert.Equal((_client.Keyspace, "balance"), (key.Keyspace, Encoding.UTF8.GetString(key.Key.Span)));
        Assert.Equal("100", await _client.ReadAsync(2, reader, "balance"));
        Assert.Equal("150", await _client.GetAsync(1, "balance"));
        Assert.Equal("100", await _client.GetAsync(1, "balance", committed.CommitTimestamp.Previous));
        Assert.Equal("150", await _client.GetAsync(1, "balance", committed.CommitTimestamp));
        Assert.Equal(
            "100",
            await _client.ReadAsync(
                0,
                await _client.BeginAsync(0, readOnly: true, asOf: committed.CommitTimestamp.Previous),
                "balance"
            )
        );
        Assert.Equal(TransactionStatus.Committed, (await _client.KnownAsync(2, first)).Status);
        Assert.Equal(TransactionStatus.Aborted, (await _client.KnownAsync(2, second)).Status);
    }

    [Theory]
    [InlineData("a", "b")]
    [InlineData("a", "x")]
    public async Task One_request_checks_reads_writes_and_counts_in_one_range_and_over_several(
        string first,
        string second
    )
    {
        await _client.PutAsync(0, first, "there");

        var result = await _client.TransactAsync(
            1,
            new TransactRequest
            {
                Checks = [_client.Check(first, CheckKind.ValueEquals, "there")],
                Reads = [_client.Read(first), _client.Read(second)],
                Writes = [_client.Write(first, "changed"), _client.Increment(second, 5)],
            }
        );
        var refused = await _client.TransactAsync(
            2,
            new TransactRequest
            {
                Checks = [_client.Check(first, CheckKind.ValueEquals, "there")],
                Writes = [_client.Write(first, "never"), _client.Increment(second, 5)],
            }
        );

        Assert.Null(result.Failure);
        Assert.True(result.Committed);
        Assert.Equal(
            (first, "there"),
            (
                Encoding.UTF8.GetString(result.Reads[0].Item!.Value.Key.Span),
                Encoding.UTF8.GetString(result.Reads[0].Item!.Value.Value.Span)
            )
        );
        Assert.Null(result.Reads[1].Item);
        Assert.Equal([null, 5], result.Increments);
        Assert.Null(refused.Failure);
        Assert.Equal([0], refused.FailedChecks);
        Assert.Equal("changed", await _client.GetAsync(0, first));
        Assert.Equal("5", await _client.GetAsync(0, second));
    }

    [Theory]
    [InlineData("a", "b")]
    [InlineData("a", "x")]
    public async Task Increments_keep_expiries_in_one_range_and_over_several(string first, string second)
    {
        TransactWrite[] increments =
        [
            .. new[] { first, second }
                .Select(key => _client.Increment(key, 1))
                .Select(write => write with { Write = write.Write with { TimeToLive = TimeSpan.FromHours(1) } }),
        ];
        var created = await _client.TransactAsync(0, new TransactRequest { Writes = increments });
        for (var node = 0; node < 3; node++)
            Assert.Equal(
                [node + 2, node + 2],
                (await _client.TransactAsync(node, new TransactRequest { Writes = increments })).Increments
            );

        foreach (var key in new[] { first, second })
            Assert.Equal(
                created.CommitTimestamp.Add(TimeSpan.FromHours(1)),
                (await _cluster.GetAsync(0, _client.Keyspace, key)).ExpiresAt
            );
    }

    [Theory]
    [InlineData("a", "b")]
    [InlineData("a", "x")]
    public async Task A_repeated_request_takes_effect_once(string first, string second)
    {
        var request = new TransactRequest
        {
            Checks = [_client.Check(first, CheckKind.NotExists)],
            Writes = [_client.Write(first, "1"), _client.Increment(second, 5)],
            Idempotency = new IdempotencyStamp("key-" + second, 1, default),
        };
        var original = await _client.TransactAsync(0, request);
        Assert.True(original.Committed);

        for (var node = 0; node < 3; node++)
        {
            var repeated = await _client.TransactAsync(node, request);
            Assert.Null(repeated.Failure);
            Assert.True(repeated.Committed);
            Assert.NotNull(repeated.Repeated);
            Assert.Equal(original.CommitTimestamp, repeated.CommitTimestamp);
            Assert.Equal(original.Increments, repeated.Increments);
        }

        Assert.Equal("5", await _client.GetAsync(0, second));
        var other = await _client.TransactAsync(
            0,
            request with
            {
                Idempotency = request.Idempotency with { RequestHash = 2 },
            }
        );
        Assert.Equal(ErrorCode.IdempotencyMismatch, other.Failure!.Code);
    }

    [Fact]
    public async Task A_kept_answer_has_the_keys_of_its_first_answer_also_where_they_are_hashed()
    {
        await _cluster
            .Keyspaces(0)
            .CreateAsync(
                new KeyspaceDescriptor
                {
                    Name = "hashed",
                    Partitioning = KeyspacePartitioning.Hash,
                    Partitions = 1,
                },
                CancellationToken.None
            );
        var key = "key"u8.ToArray();
        Assert.Null((await _cluster.PutAsync(0, "hashed", "key", "there")).Failure);
        var request = new TransactRequest
        {
            Reads = [new TransactRead("hashed", key, IsScan: false, null, 0)],
            Writes =
            [
                new TransactWrite("hashed", new KeyWrite(key, WriteKind.Put, "1"u8.ToArray(), "", default, null), null),
            ],
            Idempotency = new IdempotencyStamp("hashed", 1, default),
        };
        for (var node = 0; node < 3; node++)
        {
            var result = await _client.TransactAsync(node, request);
            Assert.Null(result.Failure);
            Assert.Equal(
                ("key", "there"),
                (
                    Encoding.UTF8.GetString(result.Reads[0].Item!.Value.Key.Span),
                    Encoding.UTF8.GetString(result.Reads[0].Item!.Value.Value.Span)
                )
            );
        }
    }

    [LongTheory]
    [InlineData("counter", "count")]
    [InlineData("a-count", "x-count")]
    public async Task Increments_that_race_are_all_counted(string first, string second)
    {
        const int Clients = 6;
        const int Each = 10;
        var unknown = 0;
        var results = await Task.WhenAll(
            Enumerable
                .Range(0, Clients)
                .Select(async client =>
                {
                    var committed = 0;
                    for (var i = 0; i < Each; i++)
                    {
                        var result = await _client.TransactAsync(
                            client % 3,
                            new TransactRequest { Writes = [_client.Increment(first, 1), _client.Increment(second, 1)] }
                        );
                        committed += result.Failure is null or { Outcome: Outcome.Applied } ? 1 : 0;
                        if (result.Failure is { Outcome: Outcome.Unknown })
                            Interlocked.Increment(ref unknown);
                    }

                    return committed;
                })
        );

        var reader = await _client.BeginAsync(0, readOnly: true);
        var counted = await _client.ReadAsync(0, reader, first);
        Assert.Equal(counted, await _client.ReadAsync(0, reader, second));
        Assert.InRange(
            int.Parse(counted ?? "0", System.Globalization.CultureInfo.InvariantCulture),
            results.Sum(),
            results.Sum() + unknown
        );
        Assert.True(results.Sum() >= Clients * Each / 2, $"{results.Sum()} of {Clients * Each}");
    }

    [Fact]
    public async Task A_commit_in_one_range_is_found_by_every_node_also_when_its_coordinator_is_not_asked()
    {
        var transaction = await _client.BeginAsync(0);
        await _client.WriteAsync(0, transaction, "a", "1");
        var committed = await _client.CommitAsync(0, transaction);
        Assert.Null(committed.Failure);

        for (var node = 0; node < 3; node++)
        {
            var search = _cluster.Service<TransactionSearch>(node);
            TransactionView? view = null;
            await _cluster.UntilAsync(async () =>
            {
                Assert.Equal("1", await _client.GetAsync(0, "a")); // only a range that has a leader is searched
                view = await search.FindDecisionAsync(
                    transaction,
                    null,
                    GrainDbCluster.Timeout,
                    CancellationToken.None
                );
                return view is not { Status: TransactionStatus.Unknown };
            });
            Assert.Equal(
                (TransactionStatus.Committed, committed.CommitTimestamp),
                (view!.Status, view.CommitTimestamp)
            );
        }
    }

    [Fact]
    public async Task What_never_was_is_not_found_and_what_is_over_takes_nothing()
    {
        var transaction = await _client.BeginAsync(0);
        await _client.WriteAsync(0, transaction, "a", "1");
        Assert.Null(
            await _cluster
                .Transactions(1)
                .RollbackAsync(transaction, apiKeyId: null, GrainDbCluster.Timeout, CancellationToken.None)
        );

        Assert.Equal(TransactionStatus.Aborted, (await _client.KnownAsync(2, transaction)).Status);
        Assert.Equal(ErrorCode.TransactionExpired, (await _client.CommitAsync(2, transaction)).Failure!.Code);
        Assert.Null(await _client.GetAsync(0, "a"));
        Assert.Null(await _client.FindAsync(0, new TransactionId(new Timestamp(1), 1)));
        var ancient = await _client.CommitAsync(0, new TransactionId(new Timestamp(1), 1));
        Assert.Equal(ErrorCode.TransactionNotFound, ancient.Failure!.Code);
    }
}
