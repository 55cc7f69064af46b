using GrainDb.Client;

namespace GrainDb.Paths.Tests;

/// <summary>Starts, signals and cancellations that commit together with an order, over HTTP and in a silo.</summary>
/// <param name="db">The client of the transactions.</param>
/// <param name="other">Another client of its database, which a delegate may write with.</param>
public abstract class SagaInTransactionTests(GrainDbClient db, GrainDbClient other) : IAsyncLifetime
{
    private const string Parcel = "parcel-in-transaction";

    private const string Steps = """
        {"steps":[{"name":"ship","service":"shipping","action":"create","kind":"pivot","waitFor":"go",
                   "input":{"order":"$.id","lines":"$.signals.go"}}]}
        """;

    private static readonly Line[] Lines = [new("pear", 3)];

    private readonly Keyspace<string> _orders = db.Keyspace<string>("default");
    private readonly string _id = Guid.NewGuid().ToString("N");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => await db.Sagas.DefineAsync(Parcel, 1, Steps, Token);

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task An_order_commits_with_its_start_and_later_with_its_signal()
    {
        await StoreAsync("placed", txn => txn.StartSagaAsync(Parcel, _id, "input", Token));
        Assert.Equal(("placed", "waiting"), (await OrderAsync(), (await db.Sagas.GetAsync(_id, Token)).Status));

        await StoreAsync("paid", txn => txn.SignalSagaAsync(_id, "go", Lines, Token));

        var ended = await EndAsync(_id);
        Assert.Equal(("paid", "completed"), (await OrderAsync(), ended.Status));
        Assert.Equal(3, ended.Steps[0].Output?.GetProperty("pieces").GetInt32());
    }

    [Fact]
    public async Task A_delegate_that_throws_starts_nothing()
    {
        await Assert.ThrowsAsync<TimeZoneNotFoundException>(() => StoreAsync("placed", async txn =>
            {
                await txn.StartSagaAsync(Parcel, _id, Token);
                throw new TimeZoneNotFoundException();
            }));

        Assert.Null(await OrderAsync());
        await RefusedAsync("saga_not_found", () => db.Sagas.GetAsync(_id, Token));
    }

    [Fact]
    public async Task A_delegate_that_runs_again_starts_only_the_saga_of_its_last_attempt()
    {
        var attempts = 0;

        await db.TransactAsync(
            async txn =>
            {
                await txn.GetAsync(_orders, _id, Token);
                if (++attempts == 1)
                    await other.Keyspace<string>("default").PutAsync(_id, "conflict", null, Token);
                await txn.StartSagaAsync(Parcel, $"{_id}-{attempts}", Token);
                await txn.PutAsync(_orders, _id, $"{_id}-{attempts}", null, Token);
            },
            null,
            Token
        );

        Assert.Equal("waiting", (await db.Sagas.GetAsync((await OrderAsync())!, Token)).Status);
        await RefusedAsync("saga_not_found", () => db.Sagas.GetAsync($"{_id}-1", Token));
    }

    [Fact]
    public async Task A_repeated_start_or_signal_commits_only_the_writes()
    {
        foreach (var order in new[] { "first", "second" })
        {
            await StoreAsync(order, async txn =>
            {
                await txn.StartSagaAsync(Parcel, _id, "input", Token);
                await txn.StartSagaAsync(Parcel, _id, "input", Token);
                await txn.SignalSagaAsync(_id, "note", order, Token);
            });
        }

        Assert.Equal("second", await OrderAsync());
        Assert.Equal(["started", "signalReceived"], await EventsAsync());
    }

    [Fact]
    public async Task Of_transactions_that_start_one_id_with_different_inputs_only_one_stores_its_order()
    {
        var placed = await Task.WhenAll(Enumerable.Range(0, 6).Select(TryPlaceAsync));

        var winner = Assert.Single(placed.OfType<string>());
        var stored = await _orders.ScanAsync(KeyRange.Prefix(_id)).ToListAsync(Token);
        Assert.Equal(winner, Assert.Single(stored).Value);
        Assert.Equal(winner, (await db.Sagas.GetAsync(_id, Token)).Input?.GetString());
        Assert.Equal(["started"], await EventsAsync());

        async Task<string?> TryPlaceAsync(int customer)
        {
            var order = $"{_id}/{customer}";
            try
            {
                await db.TransactAsync(
                    async txn =>
                    {
                        await txn.PutAsync(_orders, order, order, null, Token);
                        await txn.StartSagaAsync(Parcel, _id, order, Token);
                    },
                    null,
                    Token
                );
                return order;
            }
            catch (GrainDbException taken) when (taken.Code == "idempotency_mismatch")
            {
                return null;
            }
        }
    }

    [Fact]
    public async Task A_start_gets_the_version_of_its_client_and_a_repetition_finds_any_version()
    {
        var name = $"parcel-{_id}";
        await db.Sagas.DefineAsync(name, 1, Steps, Token);
        await other.Sagas.DefineAsync(name, 2, Steps, Token);

        await StoreAsync("placed", txn => txn.StartSagaAsync(name, _id, Token));
        db.Sagas.UseVersion(name, 2);
        await StoreAsync("again", async txn =>
        {
            await txn.StartSagaAsync(name, _id, Token);
            await txn.StartSagaAsync(name, $"{_id}-2", Token);
        });

        Assert.Equal(1, (await db.Sagas.GetAsync(_id, Token)).Version);
        Assert.Equal(2, (await db.Sagas.GetAsync($"{_id}-2", Token)).Version);
        Assert.Equal("again", await OrderAsync());
    }

    [Fact]
    public async Task A_signal_and_a_cancellation_reach_a_saga_that_was_moved()
    {
        var name = $"parcel-{_id}";
        await db.Sagas.DefineAsync(name, 1, Steps, Token);
        await StoreAsync("placed", txn => txn.StartSagaAsync(name, _id, Token));
        await other.Sagas.DefineAsync(name, 2, Steps.Replace("go\"", "ship\"", StringComparison.Ordinal), Token);
        await other.Sagas.MoveAsync(_id, 2, "another signal", Token);

        // Version 1 would pass its pivot at this signal.
        await StoreAsync("paid", txn => txn.SignalSagaAsync(_id, "go", Lines, Token));
        await StoreAsync("cancelled", txn => txn.CancelSagaAsync(_id, reason: null, Token));

        var ended = await EndAsync(_id);
        Assert.Equal((2, "compensated"), (ended.Version, ended.Status));
    }

    [Fact]
    public async Task Many_sagas_are_started_and_signalled_in_the_order_of_calls_that_nobody_awaits()
    {
        string[] ids = [.. Enumerable.Range(0, 40).Select(n => $"{_id}-{n}")];

        await db.TransactAsync(
            txn =>
            {
                foreach (var id in ids)
                {
                    _ = txn.StartSagaAsync(Parcel, id, Token);
                    _ = txn.SignalSagaAsync(id, "go", Lines, Token);
                }

                return Task.CompletedTask;
            },
            null,
            Token
        );

        Assert.All(await Task.WhenAll(ids.Select(EndAsync)), saga => Assert.True(saga.IsCompleted, saga.Reason));
    }

    [Fact]
    public async Task More_signals_than_one_batch_takes_commit_together()
    {
        await StoreAsync("placed", async txn =>
        {
            await txn.StartSagaAsync(Parcel, _id, Token);
            for (var n = 0; n < 99; n++)
                await txn.SignalSagaAsync(_id, $"note{n}", Token);
            await txn.SignalSagaAsync(_id, "go", Lines, Token);
        });

        Assert.True((await EndAsync(_id)).IsCompleted);
        Assert.Equal(100, (await EventsAsync()).Count(name => name == "signalReceived"));
    }

    [Fact]
    public async Task A_saga_that_appends_during_the_delegate_does_not_make_it_run_again()
    {
        await db.Sagas.StartAsync(Parcel, _id, Token);
        var attempts = 0;

        await StoreAsync("paid", async txn =>
        {
            Assert.Equal(1, ++attempts);
            await txn.SignalSagaAsync(_id, "go", Lines, Token);
            await other.Sagas.SignalAsync(_id, "meanwhile", Token);
        });

        Assert.True((await EndAsync(_id)).IsCompleted);
    }

    [Fact]
    public async Task An_order_is_cancelled_together_with_its_saga()
    {
        await db.Sagas.StartAsync(Parcel, _id, Token);

        await StoreAsync("cancelled", txn => txn.CancelSagaAsync(_id, "found it cheaper", Token));

        var ended = await EndAsync(_id);
        Assert.Equal(("cancelled", "compensated"), (await OrderAsync(), ended.Status));
        Assert.Contains("found it cheaper", ended.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_cancellation_fails_if_the_saga_passes_its_pivot_before_the_commit()
    {
        await db.Sagas.StartAsync(Parcel, _id, Token);

        await RefusedAsync("saga_past_pivot", () => StoreAsync("cancelled", async txn =>
            {
                await txn.CancelSagaAsync(_id, reason: null, Token);
                await other.Sagas.SignalAsync(_id, "go", Lines, Token);
                await EndAsync(_id);
            }));

        Assert.Null(await OrderAsync());
    }

    [Theory]
    [InlineData("other input", "idempotency_mismatch")]
    [InlineData("no definition", "saga_definition_not_found")]
    [InlineData("no saga", "saga_not_found")]
    [InlineData("ended", "saga_state_conflict")]
    [InlineData("bad id", "invalid_request")]
    [InlineData("dots", "invalid_request")]
    [InlineData("no region", "region_not_found")]
    [InlineData("large", "request_too_large")]
    [InlineData("too many", "txn_too_large")]
    public async Task After_a_refusal_neither_the_order_nor_another_saga_exists(string mistake, string code)
    {
        await db.Sagas.StartAsync(Parcel, _id, "input", Token);
        await db.Sagas.CancelAsync(_id, Token);
        await EndAsync(_id);

        await RefusedAsync(code, () => StoreAsync("placed", async txn =>
            {
                await txn.StartSagaAsync(Parcel, $"{_id}-fine", Token);
                await MakeAsync(txn);
            }));

        Assert.Null(await OrderAsync());
        await RefusedAsync("saga_not_found", () => db.Sagas.GetAsync($"{_id}-fine", Token));

        Task MakeAsync(Transaction txn) =>
            mistake switch
            {
                "other input" => txn.StartSagaAsync(Parcel, _id, "other", Token),
                "no definition" => txn.StartSagaAsync("absent", $"{_id}-2", Token),
                "no saga" => txn.SignalSagaAsync($"{_id}-2", "go", Token),
                "ended" => txn.SignalSagaAsync(_id, "go", Token),
                "bad id" => txn.StartSagaAsync(Parcel, "a/b", Token),
                "dots" => txn.StartSagaAsync(Parcel, "..", Token),
                "no region" => txn.StartSagaAsync(Parcel, $"mars:{_id}", Token),
                "large" => txn.StartSagaAsync(Parcel, $"{_id}-2", new string('x', 70_000), Token),
                _ => Task.WhenAll(Enumerable.Range(0, 1_000).Select(n => txn.StartSagaAsync(Parcel, $"s{n}", Token))),
            };
    }

    [Fact]
    public async Task Nothing_commits_if_the_delegate_catches_a_failed_start()
    {
        await Assert.ThrowsAsync<ArgumentException>(() =>
            StoreAsync("placed", txn => Task.WhenAny(txn.StartSagaAsync(Parcel, "", Token)))
        );

        Assert.Null(await OrderAsync());
    }

    [Fact]
    public Task A_read_only_transaction_starts_no_saga() =>
        RefusedAsync("invalid_request", () =>
            db.TransactAsync(txn => txn.StartSagaAsync(Parcel, _id, Token), new() { IsReadOnly = true }, Token)
        );

    [Fact]
    public async Task A_call_of_the_client_in_a_delegate_names_the_method_of_the_transaction()
    {
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            StoreAsync("placed", _ => db.Sagas.StartAsync(Parcel, _id, Token))
        );

        Assert.Contains("txn.StartSagaAsync", refusal.Message, StringComparison.Ordinal);
    }

    private static async Task RefusedAsync(string code, Func<Task> call)
    {
        var refusal = await Assert.ThrowsAsync<GrainDbException>(call);
        Assert.Equal((code, Outcome.NotApplied), (refusal.Code, refusal.Outcome));
    }

    private Task StoreAsync(string order, Func<Transaction, Task> changeSaga) =>
        db.TransactAsync(
            async txn =>
            {
                await txn.PutAsync(_orders, _id, order, null, Token);
                await changeSaga(txn);
            },
            null,
            Token
        );

    private async Task<string?> OrderAsync() => (await _orders.GetAsync(_id, Token))?.Value;

    private Task<Saga> EndAsync(string id) => other.Sagas.WaitAsync(id, Token).WaitAsync(Hanging.Limit, Token);

    private async Task<List<string>> EventsAsync() =>
        await db.Sagas.HistoryAsync(_id, Token).Select(row => row.Event).ToListAsync(Token);

    private sealed record Line(string Sku, int Quantity);

    [Collection(nameof(Databases))]
    public sealed class InSilo(Databases databases) : SagaInTransactionTests(databases.InSilo, databases.Silo.HttpDb);

    [Collection(nameof(Databases))]
    public sealed class OverHttp(Databases databases) : SagaInTransactionTests(databases.Client, databases.InCluster);
}
