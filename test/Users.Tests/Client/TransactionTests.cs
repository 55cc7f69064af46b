namespace GrainDb.Client.Tests;

public abstract class TransactionTests(ClusterFixture fixture)
{
    private readonly GrainDbClient _db = fixture.Client;
    private readonly Keyspace<long> _numbers = fixture.Client.Keyspace<long>("default", ShopJson.Default);
    private readonly Keyspace<Order> _orders = fixture.Client.Keyspace("default", ShopJson.Default.Order);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Conflicting_transactions_run_again_until_each_has_counted_once()
    {
        const int Clients = 8;
        var runs = 0;
        var haveRead = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Task.WhenAll(
            Enumerable
                .Range(0, Clients)
                .Select(_ =>
                    _db.TransactAsync(
                        async txn =>
                        {
                            var count = await txn.GetAsync(_numbers, "txn/count", Ending);
                            if (Interlocked.Increment(ref runs) == Clients)
                                haveRead.SetResult();
                            // All read before the first one writes, so they must conflict.
                            await haveRead.Task.WaitAsync(Hanging.Limit, Ending);
                            await txn.PutAsync(
                                _numbers,
                                "txn/count",
                                (count?.Value ?? 0) + 1,
                                cancellationToken: Ending
                            );
                        },
                        new TransactionOptions { RetryFor = Hanging.Limit },
                        Ending
                    )
                )
        );

        Assert.Equal(Clients, (await _numbers.GetAsync("txn/count", Ending))!.Value);
        Assert.True(runs > Clients, "the transactions met no conflict, so this proves nothing");
    }

    [Fact]
    public async Task A_transaction_sees_its_own_writes_and_others_see_them_at_its_end()
    {
        await _orders.PutAsync("txn/own/old", new("Ada", 1), cancellationToken: Ending);

        var seen = await _db.TransactAsync(
            async txn =>
            {
                await txn.PutAsync(_orders, "txn/own/new", new("Ada", 2), TimeSpan.FromHours(1), Ending);
                await txn.DeleteAsync(_orders, "txn/own/old", Ending);
                Assert.Null(await _orders.GetAsync("txn/own/new", Ending));
                return await txn.ScanAsync(_orders, KeyRange.Prefix("txn/own/"))
                    .Select(entry => entry.Value.Apples)
                    .ToListAsync(Ending);
            },
            cancellationToken: Ending
        );

        Assert.Equal([2], seen);
        Assert.Equal(
            ["txn/own/new"],
            await _orders
                .ScanAsync(KeyRange.Prefix("txn/own/"))
                .Select(entry => entry.Key.ToString())
                .ToListAsync(Ending)
        );
    }

    [Fact]
    public async Task A_delegate_that_throws_writes_nothing_and_runs_once()
    {
        var runs = 0;
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            _db.TransactAsync(
                async txn =>
                {
                    runs++;
                    await txn.PutAsync(_numbers, "txn/thrown", 1, cancellationToken: Ending);
                    throw new InvalidOperationException("sold out");
                },
                cancellationToken: Ending
            )
        );

        Assert.Equal(1, runs);
        Assert.Null(await _numbers.GetAsync("txn/thrown", Ending));
    }

    [Fact]
    public async Task A_read_only_transaction_reads_one_snapshot()
    {
        await _numbers.PutAsync("txn/snapshot", 1, cancellationToken: Ending);

        var seen = await _db.TransactAsync(
            async txn =>
            {
                await _numbers.PutAsync("txn/snapshot", 2, cancellationToken: Ending);
                return await txn.GetAsync(_numbers, "txn/snapshot", Ending);
            },
            new TransactionOptions { IsReadOnly = true },
            Ending
        );

        Assert.Equal(1, seen!.Value);
    }

    [Fact]
    public async Task One_request_checks_reads_and_writes()
    {
        await _numbers.PutAsync("one/stock", 5, cancellationToken: Ending);
        var session = new Session();
        TransactionRequest Take(string order, int apples) =>
            new TransactionRequest { Session = session, Isolation = Isolation.Serializable }
                .CheckExists(_orders, order, exists: false)
                .CheckAtLeast(_numbers, "one/stock", apples)
                .Read(_numbers, "one/stock")
                .Read(_orders, order)
                .Put(_orders, order, new("Ada", apples))
                .Increment(_numbers, "one/stock", -apples);

        var first = await _db.TransactAsync(Take("one/1", 3), Ending);
        var second = await _db.TransactAsync(Take("one/2", 3), Ending);
        var third = await _db.TransactAsync(Take("one/1", 3), Ending);

        Assert.True(first.IsCommitted);
        Assert.Equal(5, first.Get(_numbers, "one/stock")!.Value);
        Assert.Null(first.Get(_orders, "one/1"));
        Assert.Equal(2, first.GetNumber(_numbers, "one/stock"));
        Assert.Equal(first.Version, (await _orders.In(session).GetAsync("one/1", Ending))!.Version);
        Assert.Equal((false, null), (second.IsCommitted, second.Version));
        Assert.Equal([1], second.FailedChecks);
        Assert.Equal([0, 1], third.FailedChecks);
        Assert.Throws<InvalidOperationException>(() => second.GetNumber(_numbers, "one/stock"));
    }

    [Fact]
    public async Task A_request_with_a_key_of_its_own_takes_effect_once()
    {
        var request = new TransactionRequest { IdempotencyKey = Guid.NewGuid().ToString() }.Increment(
            _numbers,
            "one/once",
            7
        );

        var first = await _db.TransactAsync(request, Ending);
        var second = await _db.TransactAsync(request, Ending);

        Assert.Equal((7, first.Version), (second.GetNumber(_numbers, "one/once"), second.Version));
        Assert.Equal(8, await _numbers.IncrementAsync("one/once", cancellationToken: Ending));
    }

    [Fact]
    public async Task The_session_of_a_keyspace_sees_what_its_transactions_wrote()
    {
        var (one, interactive) = (new Session(), new Session());

        await _db.TransactAsync(new TransactionRequest().Put(_numbers.In(one), "session/1", 1), Ending);
        await _db.TransactAsync(
            txn => txn.PutAsync(_numbers.In(interactive), "session/2", 1),
            cancellationToken: Ending
        );

        Assert.NotNull(one.Token);
        Assert.NotNull(interactive.Token);
    }

    [Fact]
    public async Task A_request_that_only_reads_shows_expiries()
    {
        await _numbers.PutAsync("one/expiry", 1, TimeSpan.FromHours(1), Ending);

        var result = await _db.TransactAsync(
            new TransactionRequest().CheckAtMost(_numbers, "one/expiry", 1).Read(_numbers, "one/expiry"),
            Ending
        );

        Assert.NotNull(result.Get(_numbers, "one/expiry")!.ExpiresAt);
    }

    [Fact]
    public async Task A_second_delete_in_a_transaction_finds_no_key()
    {
        await _numbers.PutAsync("txn/twice", 1, cancellationToken: Ending);

        var found = await _db.TransactAsync(
            txn =>
                Task.WhenAll(
                    txn.DeleteIfExistsAsync(_numbers, "txn/twice", Ending),
                    txn.DeleteIfExistsAsync(_numbers, "txn/twice", Ending)
                ),
            cancellationToken: Ending
        );

        Assert.Equal([true, false], found);
    }

    [Collection(nameof(SiloFixture))]
    public sealed class InSilo(SiloFixture silos) : TransactionTests(silos);

    public sealed class OverHttp(ClusterFixture cluster) : TransactionTests(cluster);
}
